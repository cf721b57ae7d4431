package release

import (
	"slices"
	"time"

	"shoal/api/appspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// recoveryPeriod is how long services may still count as failing after the post- hooks,
// because their tasks may have exited for lack of what a hook has just created.
const recoveryPeriod = time.Minute

// placeWait separates the wait for the services from the deploy step of a new operation. An
// atomic adoption always waits there, because its stack rolls back independently of the release.
func (p *Planner) placeWait(wait appspec.Wait) {
	op := &p.release.Operation
	i := slices.IndexFunc(op.Steps, func(s appspec.Step) bool { return s.Type == appspec.StepDeploy })
	switch {
	case p.stackRollsBack():
	case wait == appspec.WaitNever:
		op.Steps[i].NoWait = true
	case wait == appspec.WaitAfterHooks && i < len(op.Steps)-1:
		op.Steps[i].NoWait = true
		op.Steps = append(op.Steps, newStep(appspec.StepWait, op.Revision))
	}
}

// hasRollout reports whether a deploy step involves a canary or blue-green update. Such a step always waits, because
// neither the post- hooks nor the history may assume a version that can still be aborted.
func (p *Planner) hasRollout(step *appspec.Step) bool {
	for s := range p.v.ServicesOfStack(p.Name) {
		if r := s.Rollout; r.Pending() || r != nil && !r.Since.Before(step.StartedAt) {
			return true
		}
	}
	return false
}

// postpone moves the wait in front of a post- hook that has failed before it, so that a hook
// that needs ready services runs once more. The step keeps its error until then.
func (p *Planner) postpone(hook *appspec.Step) {
	op := &p.release.Operation
	p.setState(hook, appspec.StepPending)
	i, last := slices.IndexFunc(op.Steps, isPostponed), len(op.Steps)-1
	op.Steps = slices.Concat(op.Steps[:i], op.Steps[last:], op.Steps[i:last])
}

func (p *Planner) canPostpone(s *appspec.Step) bool {
	op := &p.release.Operation
	return s.Type == appspec.StepHook && op.Steps[len(op.Steps)-1].Type == appspec.StepWait &&
		p.ran(appspec.StepDeploy) && !op.TimedOut && !p.release.Cancelled
}

// ruleOutRetry drops the wait after a failed hook whose last attempt already had ready
// services, so that the hook is not postponed. It needs the hook's tasks.
func (p *Planner) ruleOutRetry(hook *appspec.Step) {
	last := query.LastTask(p.v, hook.IDs[0], time.Time{})
	if last == nil || !p.canPostpone(hook) {
		return
	}
	for _, want := range p.content(hook.Revision).Spec.Services {
		if !convergedSince(p.v, p.v.ServiceByName(want.Name), last.CreatedAt) {
			return
		}
	}
	op := &p.release.Operation
	op.Steps = op.Steps[:len(op.Steps)-1]
}

func convergedSince(v *state.View, s *state.Service, since time.Time) bool {
	if s == nil {
		return false
	}
	progress, _ := query.Judge(v, s, since)
	changed := func(t *state.Task) bool { return t.ChangedAt().After(since) }
	return progress.Converged && !slices.ContainsFunc(slices.Collect(v.TasksOfService(s.ID)), changed)
}

func isPostponed(s appspec.Step) bool { return s.State == appspec.StepPending && s.Error != "" }

// failPostponed reports the first attempt of a postponed hook, which may be why the wait has
// failed. It returns the start of the operation's error.
func (p *Planner) failPostponed() string {
	steps := p.release.Operation.Steps
	i := slices.IndexFunc(steps, isPostponed)
	if i < 0 {
		return ""
	}
	hook := steps[i]
	hook.State = appspec.StepFailed
	steps[i-1], steps[i], p.latest().FailedHook = hook, steps[i-1], &hook
	return hook.String() + ": " + hook.Error + "; then "
}

// tasksSince returns the time from which tasks count for a step.
func tasksSince(op *appspec.Operation, s *appspec.Step) time.Time {
	if s.Type == appspec.StepWait {
		return op.StartedAt
	}
	return s.StartedAt
}
