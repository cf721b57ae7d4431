package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/jobspec"
	"shoal/cli/command"
	"shoal/cli/command/container"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/core/taskstate"
)

func logs(s *command.Shell) *command.Command {
	var l container.LogsFlags
	f := l.Flags()
	f.Find("follow").Usage = "Follow log output until the run has finished"
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] JOB [RUN]", Short: "Show the logs of a run, by default the latest that started",
		Long:  "With --since or --grep and without RUN, it shows all runs, also those that have left the history.",
		Flags: f, Min: 1, Max: 2, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			q, err := l.Query()
			if err != nil {
				return err
			}
			if q.Searches() && len(args) == 1 && !l.Follow {
				q.Service = args[0]
				return l.Print(ctx, s, api, q)
			}
			r, err := findRun(ctx, api, args)
			if err != nil {
				return err
			}
			if l.Follow {
				if _, err = follow(ctx, s, api, l, args[0], r, 0); errors.Is(err, errLeft) {
					return ctx.Err()
				}
				return err
			}
			var errs []error
			for _, t := range r.Tasks {
				if stateOf(t) >= taskstate.Starting {
					errs = append(errs, container.TaskLogs(ctx, s, api, l, t.ID))
				}
			}
			return errors.Join(errs...)
		}),
	}
}

func findRun(ctx context.Context, api *client.Client, args []string) (jobspec.Run, error) {
	if len(args) > 1 {
		return api.InspectJobRun(ctx, args[0], args[1])
	}
	runs, err := api.ListJobRuns(ctx, args[0])
	if err != nil {
		return jobspec.Run{}, err
	}
	i := slices.IndexFunc(runs, func(r jobspec.Run) bool { return !r.StartedAt.IsZero() })
	if i < 0 {
		return jobspec.Run{}, fmt.Errorf("job %s has no run in its history; start one with 'shoal job run %[1]s'", args[0])
	}
	return runs[i], nil
}

func stateOf(t jobspec.Task) taskstate.State {
	state, _ := taskstate.Parse(string(t.State)) // an unknown state counts as new
	return state
}

// errLeft ends follow after an interrupt or a timeout.
var errLeft = errors.New("stopped waiting")

// stopWait is how long the logs of a finished run are followed while its tasks stop.
// A task on a lost node never reports its end.
const stopWait = 15 * time.Second

// follow streams the logs of a run's tasks, each from its start, and returns the finished run.
func follow(ctx context.Context, s *command.Shell, api *client.Client, l container.LogsFlags, job string, r jobspec.Run, timeout time.Duration) (jobspec.Run, error) {
	var (
		streams  sync.WaitGroup
		mu       sync.Mutex
		cancels  = map[string]context.CancelFunc{} // by task
		finished time.Time
	)
	shell := *s
	shell.Out, shell.Err = lockedWriter{&mu, s.Out}, lockedWriter{&mu, s.Err}
	streamCtx, cancelAll := context.WithCancel(ctx)
	defer cancelAll()
	open := func(taskID string) {
		ctx, cancel := context.WithCancel(streamCtx)
		cancels[taskID] = cancel
		streams.Go(func() {
			if err := container.TaskLogs(ctx, &shell, api, l, taskID); err != nil && ctx.Err() == nil {
				fmt.Fprintf(shell.Err, "WARNING: the log of task %.12s is incomplete: %v\n", taskID, err)
			}
		})
	}
	stopping := func(t jobspec.Task) bool { return cancels[t.ID] != nil && !stateOf(t).Terminal() }
	err := progress.Watch(ctx, timeout, format.Silent{}, func(ctx context.Context) (progress.Outcome, error) {
		latest, err := api.InspectJobRun(ctx, r.ServiceID, r.ID)
		if err != nil {
			return progress.Outcome{}, err
		}
		r = latest
		for _, t := range r.Tasks {
			if cancels[t.ID] == nil && stateOf(t) >= taskstate.Starting {
				open(t.ID)
			}
		}
		if r.State.Active() {
			return progress.Outcome{}, nil
		}
		finished = cmp.Or(finished, time.Now())
		return progress.Outcome{Done: !slices.ContainsFunc(r.Tasks, stopping) || time.Since(finished) > stopWait}, nil
	}, func(format.Frame) error { return errLeft })
	if err != nil {
		cancelAll()
	}
	for _, t := range r.Tasks {
		if stopping(t) {
			cancels[t.ID]()
		}
	}
	streams.Wait()
	return r, explainRemoval(err, job, r.ID)
}

// explainRemoval names the job in an error that would only have its ID.
func explainRemoval(err error, job, runID string) error {
	if errdefs.IsNotFound(err) {
		return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("job %s or its run %.12s was removed; 'shoal job ls' lists the jobs", job, runID))
	}
	return err
}

type lockedWriter struct {
	mu *sync.Mutex
	w  io.Writer
}

func (l lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}
