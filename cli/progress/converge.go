package progress

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/overview"
	"shoal/api/rollout"
	"shoal/cli/format"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/text/plain"
)

// sight is what was seen of a service at one moment.
type sight struct {
	service  swarm.Service
	rollout  *rollout.Status // while it is pending, there is a summary instead of tasks
	verdict  *api.Verdict    // nil: managers have none, as for scaling
	summary  overview.Service
	tasks    []api.Task // up to date with the spec
	outdated []api.Task // still running an older spec; listed only when they matter
	nodes    map[string]converge.Node
	// autoscaled means that the replica count may change during the wait.
	autoscaled bool
}

// convergence follows a service until it has converged.
type convergence struct {
	// asked: the user asked for the rollback, so that it ends well.
	asked bool

	began   time.Time                 // the first sight
	seen    map[observation]time.Time // when each was first made
	ready   bool                      // all tasks have been running at some point
	rolling bool
	judged  bool        // the leader has been seen judging this change
	fewest  *uint64     // the lowest replica count seen
	slots   map[int]int // slot to place in the display
	reason  string      // why it rolled back
}

// Outcome is how it stands after a sight.
type Outcome struct {
	Frame format.Frame
	Done  bool
	Err   error // paused, rolled back, or given up
}

// step takes the next sight. It is pure but for what c remembers.
func (c *convergence) step(s sight, now time.Time) Outcome {
	if o, final := jobResult(s.service); final {
		return o
	}
	if err := c.status(s); err != nil {
		return Outcome{Err: err}
	}
	r := c.applyVerdict(s, c.evaluate(s, now))
	var o Outcome
	if r.Failure != "" {
		o.Err = fmt.Errorf("service %s will not converge: %s", s.service.Spec.Name, r.Failure)
	}
	switch m := s.service.Spec.Mode; {
	case m.Global != nil && len(r.Slots) == 0: // as Docker does, wait for an eligible node
		o.Frame.Header = "overall progress: waiting for new tasks"
		return o
	case m.GlobalJob != nil && len(r.Slots) == 0:
		o.Frame.Header = "job progress: waiting for tasks"
		return o
	case converge.IsJob(&s.service.Spec):
		o.Frame, o.Done = jobFrame(r), r.Ready
		return o
	case m.Replicated != nil:
		o.Frame.Bars = c.replicatedBars(r)
	case m.Global != nil:
		o.Frame.Bars = globalBars(r)
	default:
		return Outcome{Err: errors.New("unrecognized service mode")}
	}
	o.Frame.Header = c.header(r.Running+r.Complete, r.Desired)
	if s.verdict.InDoubt() {
		o.Frame.Footer = "verify: " + plain.Line(s.verdict.Message, 0)
		return o
	}
	if !r.Ready {
		if c.ready && !s.autoscaled {
			o.Frame.Footer = "verify: Detected task failure"
		}
		return o
	}
	c.ready = true
	if !r.Converged {
		o.Frame.Footer = fmt.Sprintf("verify: Waiting %d seconds to verify that tasks are stable...", max(1, (r.StableAt.Sub(now)+time.Second-1)/time.Second))
		return o
	}
	o.Frame.Footer = fmt.Sprintf("verify: Service %s converged", s.service.ID)
	o.Done = true
	if c.reason != "" && !c.asked {
		o.Err = fmt.Errorf("service update rolled back: %s", c.reason)
	}
	return o
}

// applyVerdict replaces the client's own conclusion with the leader's, if that is about this change.
func (c *convergence) applyVerdict(s sight, r converge.Result) converge.Result {
	c.judged = c.judged || s.verdict.Is(api.VerdictPending)
	switch {
	case !c.judged || s.verdict == nil || c.rolling:
	case s.verdict.Is(api.VerdictPending):
		r.Failure = ""
		r.Converged = false
	case s.verdict.Is(api.VerdictFailed):
		r.Failure = s.verdict.Message
		r.Converged = false
	}
	return r
}

// jobResult reads the update status of a job, which managers set once it will get
// no more tasks: it is scheduled, or its run has finished.
func jobResult(s swarm.Service) (o Outcome, final bool) {
	u := s.UpdateStatus
	switch {
	case u == nil || !converge.IsJob(&s.Spec):
		return o, false
	case u.State == swarm.UpdateStatePaused:
		return Outcome{Err: fmt.Errorf("job %s: %s", s.Spec.Name, u.Message)}, true
	}
	return Outcome{Frame: format.Frame{Header: "job progress: " + u.Message}, Done: true}, u.State == swarm.UpdateStateCompleted
}

// observation is a task in one state.
type observation struct {
	id             string
	slot           int
	state, desired taskstate.State
	down, ready    bool
	portTimedOut   bool
}

// evaluate dates each change by when it was first seen, because the client's
// clock may differ from the manager's.
func (c *convergence) evaluate(s sight, now time.Time) converge.Result {
	c.began = cmp.Or(c.began, now)
	seen := make(map[observation]time.Time, len(s.tasks))
	var tasks []*converge.Task
	for i, listed := range slices.Concat(s.tasks, s.outdated) {
		t := converge.ExtendedTaskOf(listed)
		t.Node, t.Outdated = s.nodes[t.NodeID], i >= len(s.tasks)
		key := observation{t.ID, t.Slot, t.State, t.Desired, t.Node.Down, t.NotReady == "", t.Reason == taskstate.ReasonPortTimeout}
		t.UpdatedAt = cmp.Or(c.seen[key], now)
		seen[key] = t.UpdatedAt
		tasks = append(tasks, t)
	}
	c.seen = seen
	service := converge.Service{Spec: &s.service.Spec, JobStatus: s.service.JobStatus, UpdatedAt: c.began, Baseline: c.baseline(s)}
	return converge.Evaluate(service, slices.Values(tasks), now)
}

// baseline excludes the replicas that an autoscaler has added during the wait.
func (c *convergence) baseline(s sight) *uint64 {
	m := s.service.Spec.Mode.Replicated
	if !s.autoscaled || m == nil || m.Replicas == nil {
		return nil
	}
	if c.fewest == nil || *m.Replicas < *c.fewest {
		c.fewest = m.Replicas
	}
	if s.updating() {
		return nil
	}
	return c.fewest
}

// status reads what the server says of the update. "completed" says nothing
// here: it may be left from an earlier update, and the tasks tell.
func (c *convergence) status(s sight) error {
	u := s.service.UpdateStatus
	if u == nil {
		return nil
	}
	switch u.State {
	case swarm.UpdateStatePaused:
		return fmt.Errorf("service update paused: %s", u.Message)
	case swarm.UpdateStateRollbackPaused:
		return fmt.Errorf("service rollback paused: %s", u.Message)
	case swarm.UpdateStateRollbackStarted, swarm.UpdateStateRollbackCompleted:
		c.rolling = true
		hasMissedStart := c.reason == "" && u.State == swarm.UpdateStateRollbackCompleted // as when it replaces no task
		if hasMissedStart && s.verdict != nil && s.verdict.RolledBack && c.judged {
			c.reason = s.verdict.Message + "; " + u.Message
		}
		if c.reason == "" { // what it began with says why, what it ends with does not
			c.reason = u.Message
		}
		if c.reason == "" {
			c.reason = "update failed"
		}
	case swarm.UpdateStateUpdating, swarm.UpdateStateCompleted:
		c.rolling, c.reason = false, ""
	}
	return nil
}

func (c *convergence) header(n, m uint64) string {
	if c.rolling {
		return fmt.Sprintf("overall progress: rolling back update: %d out of %d tasks", n, m)
	}
	return fmt.Sprintf("overall progress: %d out of %d tasks", n, m)
}
