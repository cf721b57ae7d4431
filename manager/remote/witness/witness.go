// Package witness asks a node about the container of a task, for "shoal why" and the output of failed tasks.
package witness

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const (
	// witnessTime is how long a node has to tell of a container: whoever asks why
	// waits for it. 3s: a node that is lost is noticed by then.
	witnessTime = 3 * time.Second
	tailLines   = 10
	// Of the health checks, which may say anything.
	maxCheckups = 3
	maxCheckup  = 1 << 10
	maxInspect  = 1 << 20
)

// Witness asks engines about containers.
type Witness struct {
	Tail     func(ctx context.Context, t *state.Task, lines int) ([]string, error)
	Inspect  func(ctx context.Context, t *state.Task) (io.ReadCloser, error)
	NodeName func(nodeID string) string
}

// Ask returns what can be learnt within a few seconds.
func (w Witness) Ask(ctx context.Context, t *state.Task) api.Testimony {
	ctx, cancel := context.WithTimeout(ctx, witnessTime)
	defer cancel()
	var (
		out   api.Testimony
		state *container.State
		calls sync.WaitGroup
		errs  [2]error
	)
	calls.Go(func() { out.Output, errs[0] = w.Tail(ctx, t, tailLines) })
	calls.Go(func() { state, errs[1] = w.state(ctx, t) })
	calls.Wait()
	if errdefs.IsUnavailable(errs[0]) && errdefs.IsUnavailable(errs[1]) {
		errs[0] = nil // one outage, which can fail the two calls in different ways
	}
	for _, err := range errs {
		if err != nil {
			out.Missing = missing(out.Missing, w.reason(ctx, t, err))
		}
	}
	if state != nil {
		out.OOM = state.OOMKilled
		out.Health = checkups(state.Health)
	}
	return out
}

// TailWithHealth is Tail, followed by the last result of a health check that keeps t from running.
// A program that fails its check often logs nothing about it.
func (w Witness) TailWithHealth(ctx context.Context, t *state.Task, count int) ([]string, error) {
	lines, err := w.Tail(ctx, t, count)
	mayFailCheck := t.Status.State == taskstate.Starting || t.Status.Reason == taskstate.ReasonUnhealthy
	if !mayFailCheck {
		return lines, err
	}
	got, _ := w.state(ctx, t) // the output is useful without it
	if got == nil || got.Health == nil || len(got.Health.Log) == 0 {
		return lines, err
	}
	if last := got.Health.Log[len(got.Health.Log)-1]; last != nil && last.ExitCode != 0 {
		lines = append(lines, fmt.Sprintf("(the health check failed with exit code %d) %s", last.ExitCode, last.Output))
	}
	return lines, err
}

func (w Witness) state(ctx context.Context, t *state.Task) (*container.State, error) {
	body, err := w.Inspect(ctx, t)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var got struct{ State *container.State }
	if err := json.NewDecoder(io.LimitReader(body, maxInspect)).Decode(&got); err != nil { //nolint:musttag // named as in Docker's API
		return nil, fmt.Errorf("decode container details from node %s: %w", w.NodeName(t.NodeID), err)
	}
	return got.State, nil
}

func (w Witness) reason(ctx context.Context, t *state.Task, err error) string {
	switch {
	case errdefs.IsNotFound(err):
		return fmt.Sprintf("the container no longer exists on node %s", w.NodeName(t.NodeID))
	case ctx.Err() != nil:
		return fmt.Sprintf("node %s did not respond within %s", w.NodeName(t.NodeID), witnessTime)
	}
	return err.Error()
}

// missing adds a reason, once.
func missing(reasons []string, reason string) []string {
	if slices.Contains(reasons, reason) {
		return reasons
	}
	return append(reasons, reason)
}

// checkups are the last failed ones, those that say the same counted.
func checkups(h *container.Health) (all []api.Checkup) {
	if h == nil {
		return nil
	}
	for _, r := range h.Log {
		if r == nil || r.ExitCode == 0 {
			continue
		}
		c := api.Checkup{At: r.End, ExitCode: r.ExitCode, Output: r.Output[:min(len(r.Output), maxCheckup)], Times: 1}
		if n := len(all); n > 0 && all[n-1].ExitCode == c.ExitCode && all[n-1].Output == c.Output {
			c.Times += all[n-1].Times
			all = all[:n-1]
		}
		all = append(all, c)
	}
	return all[max(0, len(all)-maxCheckups):]
}
