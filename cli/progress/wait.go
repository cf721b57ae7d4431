// Package progress waits for operations to finish and displays their progress.
package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/moby/term"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/client"
	"shoal/api/overview"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/core/converge"
)

const (
	// PollEvery is Docker's period.
	PollEvery = 200 * time.Millisecond
	// PollPatience is how long failed requests are retried: a change of leader takes a second or two.
	PollPatience = 15 * time.Second
)

// WaitFlags say whether and how long to wait for a service.
type WaitFlags struct {
	Detach, Quiet bool
	Timeout       time.Duration
	Rollback      bool // the user asked for it
	// UntilPromotion also ends the wait, with success, when a canary or blue-green update needs promotion.
	UntilPromotion bool
	// Scaling waits only for the active tasks while such an update is pending.
	Scaling bool
}

// Add registers the flags in f.
func (w *WaitFlags) Add(f *command.Flags) {
	f.Toggle(&w.Detach, "detach,d", "Exit immediately instead of waiting for the service to converge")
	f.Toggle(&w.Quiet, "quiet,q", "Suppress progress output")
	f.Add(&command.Span{P: &w.Timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the operation continues").Def("0 = no timeout")
}

// watched is where sights come from.
type watched interface {
	look(ctx context.Context) (sight, error)
}

// Wait shows the service's progress until it has converged, and the cause if it does not.
func Wait(ctx context.Context, s *command.Shell, api *client.Client, w WaitFlags, ref string) error {
	source := &apiSource{api: api, ref: ref}
	err := follow(ctx, s, w, ref, source, Display(s, w.Quiet))
	if err != nil && source.first != nil {
		printCause(ctx, s.Err, api, source.first)
	}
	if err == nil && source.first != nil && !w.Scaling {
		s.Warn(VerdictWarnings(source.first.Spec.Name, source.verdict, source.first.UpdatedAt))
	}
	warnOfTasks(s, source.tasks)
	return err
}

// Display picks how to show it: redrawn on a terminal, else a line per change.
func Display(s *command.Shell, quiet bool) format.Progress {
	return displayOn(s, s.Out, quiet)
}

func displayOn(s *command.Shell, out io.Writer, quiet bool) format.Progress {
	if quiet {
		return format.Silent{}
	}
	f, ok := out.(*os.File)
	if !ok || !term.IsTerminal(f.Fd()) || s.Getenv("TERM") == "dumb" {
		return format.NewLines(out)
	}
	size := func() (width, height int) {
		ws, err := term.GetWinsize(f.Fd())
		if err != nil || ws.Width == 0 {
			return 80, 24 // the size of a terminal that does not tell
		}
		return int(ws.Width), int(ws.Height)
	}
	return format.NewScreen(out, size)
}

// follow is wait with its edges cut off.
func follow(parent context.Context, s *command.Shell, w WaitFlags, ref string, from watched, show format.Progress) error {
	c, prompt := convergence{asked: w.Rollback}, NewPrompt(s, show, "service", ref)
	return Watch(parent, w.Timeout, show, func(ctx context.Context) (Outcome, error) {
		got, err := from.look(ctx)
		if err != nil {
			return Outcome{}, err
		}
		if got.rollout.Pending() {
			return pendingOutcome(got, w, prompt), nil
		}
		o := c.step(got, time.Now())
		if got.rollout.TwoSets() {
			o.Frame.Bars = append(o.Frame.Bars, format.Bar{Name: "rollout", Text: got.rollout.String()})
		}
		if o.Err != nil {
			o.Err = fmt.Errorf("%w; see 'shoal why %s'", o.Err, ref)
		}
		return o, nil
	}, func(last format.Frame) error { return leaveBehind(parent, s, w, ref, last) })
}

// Watch looks again and again, until it is over or the time is up: then left has
// the last word. A manager that does not answer is waited for.
func Watch(parent context.Context, timeout time.Duration, show format.Progress, look func(context.Context) (Outcome, error), left func(last format.Frame) error) error {
	ctx := parent
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(parent, timeout)
		defer cancel()
	}
	tick := time.NewTicker(PollEvery)
	defer tick.Stop()
	var last format.Frame
	seen := time.Now()
	for {
		o, err := look(ctx)
		switch {
		case ctx.Err() != nil:
			return left(last)
		case err != nil && (errdefs.IsNotFound(err) || time.Since(seen) > PollPatience):
			return err
		case err == nil:
			seen = time.Now()
			if o.Frame.Header != "" || o.Frame.Footer != "" {
				last = o.Frame
				show.Show(o.Frame)
			}
			if o.Err != nil || o.Done {
				return o.Err
			}
		}
		select {
		case <-ctx.Done():
			return left(last)
		case <-tick.C:
		}
	}
}

// Abandoned returns a last argument for Watch that reports err, with the exit code of an interrupt or a timeout.
func Abandoned(parent context.Context, err error) func(format.Frame) error {
	return func(format.Frame) error {
		if parent.Err() != nil {
			return &command.ExitError{Code: command.CodeInterrupted, Err: err}
		}
		return &command.ExitError{Code: command.CodeTimeout, Err: err}
	}
}

// leaveBehind says that the service goes on without us.
func leaveBehind(parent context.Context, s *command.Shell, w WaitFlags, ref string, last format.Frame) error {
	if parent.Err() == nil {
		where := ""
		if last.Header != "" {
			where = " (" + last.Header + ")"
		}
		return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("service %s has not converged within --wait-timeout %s%s; it continues in background, see 'shoal why %s'", ref, w.Timeout, where, ref)}
	}
	fmt.Fprintf(s.Err, "Operation continuing in background.\nUse `shoal service ps %s` to check progress, `shoal why %s` to diagnose delays.\n", ref, ref)
	return &command.ExitError{Code: command.CodeInterrupted}
}

// apiSource looks through the API.
type apiSource struct {
	api     *client.Client
	ref     string
	nodes   map[string]converge.Node
	looked  time.Time      // when the nodes were listed
	first   *swarm.Service // as it was when the wait began
	tasks   []api.Task     // as last listed
	verdict *api.Verdict   // as last seen
}

// nodesEvery: nodes go down within seconds, not milliseconds.
const nodesEvery = time.Second

func (a *apiSource) look(ctx context.Context) (sight, error) {
	service, _, err := a.api.InspectService(ctx, a.ref, swarm.ServiceInspectOptions{})
	if err != nil {
		return sight{}, err
	}
	a.ref = service.ID
	a.first = cmp.Or(a.first, &service.Service)
	if service.Rollout.Pending() {
		return a.lookAtRollout(ctx, sight{service: service.Service, rollout: service.Rollout})
	}
	tasks, err := a.api.ListTasks(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(
		filters.Arg("service", service.ID), filters.Arg("_up-to-date", "true"))})
	if err != nil {
		return sight{}, err
	}
	a.tasks = tasks
	if time.Since(a.looked) >= nodesEvery {
		if err := a.listNodes(ctx); err != nil {
			return sight{}, err
		}
	}
	_, labeled := service.Spec.Labels[autoscale.Label]
	s := sight{service: service.Service, tasks: tasks, nodes: a.nodes, autoscaled: labeled || service.Spec.Autoscale != nil}
	s.rollout = service.Rollout
	s.verdict = service.Verdict
	a.verdict = service.Verdict
	if s.needsOutdated() {
		s.outdated, err = a.listOutdated(ctx, tasks)
	}
	return s, err
}

// lookAtRollout asks the managers, because Docker's task list does not tell the two sets apart.
func (a *apiSource) lookAtRollout(ctx context.Context, s sight) (sight, error) {
	o, err := a.api.Overview(ctx, overview.Query{Service: a.ref})
	if len(o.Services) > 0 {
		s.summary = o.Services[0]
	}
	return s, err
}

func (s sight) updating() bool {
	u := s.service.UpdateStatus
	return u != nil && (u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStateRollbackStarted)
}

// needsOutdated reports whether slots that an update has not reached yet could be
// mistaken for absent or abandoned ones. Otherwise the extra request is skipped.
func (s sight) needsOutdated() bool {
	if !s.updating() {
		return false
	}
	return s.service.Spec.Mode.Global != nil || slices.ContainsFunc(s.tasks, func(t api.Task) bool { return converge.ExtendedTaskOf(t).Exited() })
}

func (a *apiSource) listOutdated(ctx context.Context, upToDate []api.Task) ([]api.Task, error) {
	ids := make(map[string]bool, len(upToDate))
	for _, t := range upToDate {
		ids[t.ID] = true
	}
	tasks, err := a.api.ListTasks(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(
		filters.Arg("service", a.ref), filters.Arg("desired-state", "running"))})
	return slices.DeleteFunc(tasks, func(t api.Task) bool { return ids[t.ID] }), err
}

func (a *apiSource) listNodes(ctx context.Context) error {
	nodes, err := a.api.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return err
	}
	a.nodes = map[string]converge.Node{}
	for _, n := range nodes {
		a.nodes[n.ID] = converge.NodeOf(n.Status.State, n.Spec.Availability)
	}
	a.looked = time.Now()
	return nil
}

// Until is Watch without a display or a timeout.
func Until(ctx context.Context, done func(context.Context) (bool, error)) error {
	return Watch(ctx, 0, format.Silent{}, func(ctx context.Context) (Outcome, error) {
		ok, err := done(ctx)
		return Outcome{Done: ok}, err
	}, func(format.Frame) error { return ctx.Err() })
}

// WaitAll waits for each service unless w detaches, and returns its errors after the earlier ones in errs.
func WaitAll(ctx context.Context, s *command.Shell, api *client.Client, w WaitFlags, services []string, errs ...error) error {
	if w.Detach {
		services = nil
	}
	for _, service := range services {
		if len(services) > 1 && !w.Quiet {
			fmt.Fprintln(s.Err, "Waiting for service", service)
		}
		err := Wait(ctx, s, api, w, service)
		if exit, ok := errors.AsType[*command.ExitError](err); ok && exit.Code != 1 { // a timeout or Ctrl-C is for all
			return &command.ExitError{Code: exit.Code, Err: errors.Join(append(errs, exit.Err)...)}
		} else if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", service, err))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return &command.ExitError{Code: 1, Err: errors.Join(errs...)}
}
