package job

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/jobspec"
	"shoal/cli/command"
	"shoal/cli/command/container"
)

func run(s *command.Shell) *command.Command {
	var (
		wait    bool
		timeout time.Duration
		f       = &command.Flags{}
	)
	f.Toggle(&wait, "wait", "Stream the run's logs, and exit with its container's exit code")
	f.Add(&command.Span{P: &timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the run continues").Def("0 = no timeout")
	return &command.Command{
		Name: "run", Operands: "[OPTIONS] JOB", Short: "Run a job now",
		Long: "Prints the ID of the run. The job may be paused or have no schedule. Its overlap policy applies.\n\n" +
			"Exit codes with --wait: the container's, 1 rejected or failed without one, 124 timed out, 130 interrupted (the run continues).",
		Flags: f, Min: 1, Max: 1, Completes: "service", Reports: true,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if timeout > 0 && !wait {
				return command.BadFlag("wait-timeout", timeout.String(), "requires --wait")
			}
			r, err := start(ctx, api, args[0])
			if err != nil {
				return err
			}
			s.Report(r)
			if !wait {
				fmt.Fprintln(s.Out, r.ID)
				return nil
			}
			return await(ctx, s, api, args[0], r, timeout)
		}),
	}
}

// start retries with one request ID, so that a lost response does not start a second run.
func start(ctx context.Context, api *client.Client, job string) (jobspec.Run, error) {
	return client.RetryOutage(ctx, time.Second, func(ctx context.Context) (jobspec.Run, error) { return api.RunJob(ctx, job) })
}

// await streams the logs of a run, and converts its result to an exit code.
func await(ctx context.Context, s *command.Shell, api *client.Client, job string, r jobspec.Run, timeout time.Duration) error {
	l := container.LogsFlags{
		Raw:    true,
		Follow: true,
	}
	r, err := follow(ctx, s, api, l, job, r, timeout)
	s.Report(r)
	name := fmt.Sprintf("run %.12s of job %s", r.ID, job)
	switch {
	case errors.Is(err, errLeft) && ctx.Err() != nil:
		return &command.ExitError{Code: command.CodeInterrupted, Err: fmt.Errorf("%s continues; stop it with 'shoal job stop %s'", name, job)}
	case errors.Is(err, errLeft):
		return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("%s has not finished within --wait-timeout %s; it continues, see 'shoal why %s'", name, timeout, job)}
	case err != nil || r.State == jobspec.Succeeded:
		return err
	}
	code := 1
	if r.ExitCode != nil && *r.ExitCode > 0 && *r.ExitCode < 256 {
		code = *r.ExitCode
	}
	return &command.ExitError{Code: code, Err: fmt.Errorf("%s %s: %s", name, r.State, r.Message)}
}
