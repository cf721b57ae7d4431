package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/moby/term"

	"shoal/cli/format"
)

const (
	// pollEvery is Docker's period.
	pollEvery = 200 * time.Millisecond
	// pollPatience: a change of leader takes a second or two.
	pollPatience = 15 * time.Second
)

// waitFlags say whether and how long to wait for a service.
type waitFlags struct {
	detach, quiet bool
	timeout       time.Duration
	rollback      bool // the user asked for it
}

func (w *waitFlags) add(f *flags) {
	f.toggle(&w.detach, "detach,d", "Exit immediately instead of waiting for the service to converge")
	f.toggle(&w.quiet, "quiet,q", "Suppress progress output")
	f.add(&span{p: &w.timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the operation continues").def("0 = no timeout")
}

// watched is where sights come from.
type watched interface {
	look(ctx context.Context) (sight, error)
}

// wait shows the service's progress until it has converged.
func (s *shell) wait(ctx context.Context, api *client.Client, w waitFlags, ref string) error {
	return s.follow(ctx, w, ref, &apiSource{api: api, ref: ref}, s.progress(w.quiet))
}

// progress picks how to show it: redrawn on a terminal, else a line per change.
func (s *shell) progress(quiet bool) format.Progress {
	if quiet {
		return format.Silent{}
	}
	f, ok := s.out.(*os.File)
	if !ok || !term.IsTerminal(f.Fd()) || s.getenv("TERM") == "dumb" {
		return format.NewLines(s.out)
	}
	size := func() (width, height int) {
		ws, err := term.GetWinsize(f.Fd())
		if err != nil || ws.Width == 0 {
			return 80, 24 // the size of a terminal that does not tell
		}
		return int(ws.Width), int(ws.Height)
	}
	return format.NewScreen(s.out, size)
}

// follow is wait with its edges cut off.
func (s *shell) follow(parent context.Context, w waitFlags, ref string, from watched, show format.Progress) error {
	c := convergence{asked: w.rollback}
	return watch(parent, w.timeout, show, func(ctx context.Context) (outcome, error) {
		got, err := from.look(ctx)
		if err != nil {
			return outcome{}, err
		}
		o := c.step(got, time.Now())
		if o.err != nil {
			o.err = fmt.Errorf("%w; see 'shoal why %s'", o.err, ref)
		}
		return o, nil
	}, func(last format.Frame) error { return s.leaveBehind(parent, w, ref, last) })
}

// watch looks again and again, until it is over or the time is up: then left has
// the last word. A manager that does not answer is waited for.
func watch(parent context.Context, timeout time.Duration, show format.Progress, look func(context.Context) (outcome, error), left func(last format.Frame) error) error {
	ctx := parent
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(parent, timeout)
		defer cancel()
	}
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	var last format.Frame
	seen := time.Now()
	for {
		o, err := look(ctx)
		switch {
		case ctx.Err() != nil:
			return left(last)
		case err != nil && (errdefs.IsNotFound(err) || time.Since(seen) > pollPatience):
			return err
		case err == nil:
			seen = time.Now()
			if o.frame.Header != "" {
				last = o.frame
				show.Show(o.frame)
			}
			if o.err != nil || o.done {
				return o.err
			}
		}
		select {
		case <-ctx.Done():
			return left(last)
		case <-tick.C:
		}
	}
}

// leaveBehind says that the service goes on without us.
func (s *shell) leaveBehind(parent context.Context, w waitFlags, ref string, last format.Frame) error {
	if parent.Err() == nil {
		where := ""
		if last.Header != "" {
			where = " (" + last.Header + ")"
		}
		return &exitError{code: codeTimeout, err: fmt.Errorf("service %s has not converged within --wait-timeout %s%s; it continues in background, see 'shoal why %s'", ref, w.timeout, where, ref)}
	}
	fmt.Fprintf(s.err, "Operation continuing in background.\nUse `shoal service ps %s` to check progress, `shoal why %s` to diagnose delays.\n", ref, ref)
	return &exitError{code: codeInterrupted}
}

// apiSource looks through the API.
type apiSource struct {
	api    *client.Client
	ref    string
	down   map[string]bool
	looked time.Time // when the nodes were listed
}

// nodesEvery: nodes go down within seconds, not milliseconds.
const nodesEvery = time.Second

func (a *apiSource) look(ctx context.Context) (sight, error) {
	service, _, err := a.api.ServiceInspectWithRaw(ctx, a.ref, swarm.ServiceInspectOptions{})
	if err != nil {
		return sight{}, err
	}
	a.ref = service.ID
	tasks, err := a.api.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(
		filters.Arg("service", service.ID), filters.Arg("_up-to-date", "true"))})
	if err != nil {
		return sight{}, err
	}
	if time.Since(a.looked) >= nodesEvery {
		if err := a.listNodes(ctx); err != nil {
			return sight{}, err
		}
	}
	return sight{service: service, tasks: tasks, down: a.down}, nil
}

func (a *apiSource) listNodes(ctx context.Context) error {
	nodes, err := a.api.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return err
	}
	a.down = map[string]bool{}
	for _, n := range nodes {
		if n.Status.State == swarm.NodeStateDown {
			a.down[n.ID] = true
		}
	}
	a.looked = time.Now()
	return nil
}
