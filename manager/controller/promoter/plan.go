package promoter

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/restart"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// patience is how many holds a step may take without a decision, before it is paused.
const patience = 5

// planner plans at most one transition of a service that has two sets of tasks.
type planner struct {
	view    *state.View
	service *state.Service
	window  *window // nil: no requests are being counted
	now     time.Time
	due     time.Time
}

func (p *planner) plan() []state.Change {
	r := p.service.Rollout
	if r.Phase == rollout.Retaining {
		return p.retain()
	}
	p.due = p.now.Add(pollInterval)
	switch reason, failure := p.taskFailure(p.service); {
	case failure != "":
		return p.abort(reason, failure)
	case r.Strategy.BlueGreen != nil:
		return p.blueGreen()
	}
	return p.canary()
}

func (p *planner) moveTo(r rollout.Status) []state.Change {
	return []state.Change{control.WithRollout(p.service, r)}
}

func (p *planner) abort(reason api.VerdictReason, message string) []state.Change {
	return control.PlanUpdateFailure(p.view, p.service, reason, message, p.now)
}

func (p *planner) retain() []state.Change {
	if end := p.service.Rollout.RetainedUntil(); p.now.Before(end) {
		p.due = end
		return nil
	}
	if p.view.VerdictOf(p.service).InDoubt() {
		p.due = p.now.Add(pollInterval)
		return nil
	}
	return p.moveTo(p.view.EndRollout(p.service, rollout.Promoted, "", p.now))
}

// blueGreen switches all services of the group in one change.
func (p *planner) blueGreen() (changes []state.Change) {
	group, phase := p.view.RolloutGroup(p.service), rollout.Retaining
	for _, s := range group {
		_, failure := p.taskFailure(s)
		switch r := s.Rollout; {
		case r.Paused || !p.ready(s) || failure != "" || p.view.VerdictOf(s).InDoubt():
			return nil
		case r.Strategy.BlueGreen.Promote == rollout.PromoteManual && !r.Approved:
			phase = rollout.Waiting
		}
	}
	for _, s := range group {
		if s.Rollout.Phase != phase {
			changes = append(changes, control.WithRollout(s, s.Rollout.Enter(phase, p.now)))
		}
	}
	return changes
}

func (p *planner) canary() []state.Change {
	r := p.service.Rollout
	c, ready := r.Strategy.Canary, p.ready(p.service)
	w := cmp.Or(p.window, newWindow(r, r.Since))
	result := w.evaluate()
	if !ready && result.decision != fail {
		result = stepResult{decision: wait, message: "not all new tasks are ready"}
	}
	// A new leader has only just begun to count, and hanging requests take time to show.
	isObserved := p.now.Sub(w.began) >= min(c.Hold/2, 2*hangTime(c))
	switch held := p.now.Sub(r.Since); {
	case result.decision == fail:
		return p.abort(api.VerdictCanaryLimit, result.message)
	case r.NeedsPromotion() || r.Phase == rollout.Starting && !ready:
	case r.Approved:
		return p.moveTo(r.AtStep(len(c.Steps), p.now))
	case c.Steps[r.Step] == rollout.Manual:
		return p.moveTo(r.Enter(rollout.Waiting, p.now))
	case r.Phase == rollout.Starting:
		next := r.Enter(rollout.Holding, p.now)
		next.Weight = r.StepWeight()
		return p.moveTo(next)
	case held >= c.Hold && isObserved && result.decision == proceed:
		return p.moveTo(r.AtStep(r.Step+1, p.now))
	case min(held, p.now.Sub(w.began)) >= patience*c.Hold:
		return p.endUndecidedStep(result)
	}
	return nil
}

// endUndecidedStep leaves the decision to a user. Nobody watches an automatic image update, which often
// runs at night: it continues without traffic, unless min_requests is set, and is aborted for any other reason.
func (p *planner) endUndecidedStep(result stepResult) []state.Change {
	next := *p.service.Rollout
	reason := fmt.Sprintf("after %s, %s", patience*next.Strategy.Canary.Hold, result.message)
	if !isImageUpdate(p.view, p.service) {
		next.Paused = true
		next.Reason = reason
		return p.moveTo(next)
	}
	needsRequests := query.Deref(p.view.UpdateStrategy(p.service).Canary).MinRequests != nil
	if result.isQuiet && !needsRequests {
		return p.moveTo(next.AtStep(next.Step+1, p.now))
	}
	return p.abort(api.VerdictCanaryLimit, reason)
}

// isImageUpdate reports whether x-image-update has started the rollout of a service.
func isImageUpdate(v *state.View, s *state.Service) bool {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	return stack != nil && stack.Since.Equal(s.Rollout.StartedAt) && query.IsImageUpdate(v, stack)
}

// ready reports whether the new tasks of the current step have been ready for the monitor period.
func (p *planner) ready(s *state.Service) bool {
	since, slots := p.now.Add(-update.Config(s).Monitor), map[int]bool{}
	for t := range p.view.TasksOfService(s.ID) {
		if s.RoleOf(t) == rollout.Candidate && disruption.Available(p.view, t) && !t.ChangedAt().After(since) {
			slots[t.Slot] = true
		}
	}
	return len(slots) >= s.Rollout.NewTasks(s.Replicas())
}

// taskFailure names a failed new task, if the update policy does not tolerate so many. It goes by restart
// counts, which leave out the tasks that were lost with their nodes.
func (p *planner) taskFailure(s *state.Service) (api.VerdictReason, string) {
	tasks := slices.DeleteFunc(slices.Collect(p.view.TasksOfService(s.ID)), func(t *state.Task) bool {
		return s.RoleOf(t) != rollout.Candidate || t.Desired == taskstate.Remove
	})
	slices.SortFunc(tasks, func(a, b *state.Task) int { return a.CreatedAt.Compare(b.CreatedAt) })
	message, newest := "a new task of service "+s.Spec.Name+" has failed", map[int]*state.Task{}
	reason := api.VerdictTaskFailed
	for _, t := range tasks {
		newest[t.Slot] = t
		if restart.Ended(t) {
			message = fmt.Sprintf("task %s has ended: %.300s", query.SlotName(s.Spec.Name, t), cmp.Or(t.Status.Err, "it exited with 0"))
		}
		if t.MissedPortCheck() {
			reason = api.VerdictPortClosed
			message = fmt.Sprintf("task %s is not ready: %s", query.SlotName(s.Spec.Name, t), t.Status.Message)
		}
	}
	config, retries := update.Config(s), uint64(query.Deref(s.Scheduling).UpdateRetries) //nolint:gosec // not negative
	var failed float32
	for _, t := range newest {
		isGivenUp := restart.Ended(t) && t.Desired == taskstate.Shutdown
		if t.Restarts.Count > retries || isGivenUp || t.MissedPortCheck() {
			failed++
		}
	}
	if config.FailureAction == swarm.UpdateFailureActionContinue || failed <= config.MaxFailureRatio*float32(len(newest)) {
		return "", ""
	}
	return reason, message
}
