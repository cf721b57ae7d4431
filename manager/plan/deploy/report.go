package deploy

import (
	"slices"
	"time"

	"shoal/api/appspec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// reportRollback returns what a rollback undoes, while the tasks of its jobs still exist. It is nil for any other plan.
func (p *StackPlan) reportRollback(old *state.Stack, restore *state.DataRestore) *state.RollbackReport {
	if old == nil || !p.isRollback() || !p.base.HasLevel(safeguard.Level) {
		return nil
	}
	report := &state.RollbackReport{ChangedAt: query.LastChangeAt(p.base, old)}
	op := query.Deref(p.base.Release(p.stack)).Operation
	switch {
	case restore != nil:
		report.ChangedAt = firstChange(p.base, restore)
	case op.Type == appspec.OpUpgrade && !op.Done():
		report.ChangedAt = op.StartedAt
		report.Jobs = append(startedHooks(op), p.startedJobs(op.StartedAt)...)
	case old.Rollback != nil:
		report.Jobs = old.Rollback.Jobs
	default:
		report.Jobs = append(upgradeHooks(p.base, old), p.startedJobs(report.ChangedAt)...)
	}
	return report
}

// firstChange returns DataChange.At of the earliest change whose snapshot is restored.
func firstChange(v *state.View, restore *state.DataRestore) (at time.Time) {
	for volumeID, name := range restore.Snapshots {
		for s := range v.VolumeSnapshots(volumeID) {
			if s.Name == name {
				at = controller.Earlier(at, query.Deref(s.Change).At)
			}
		}
	}
	return at
}

// upgradeHooks names the hooks of the upgrade that has brought a release's stack to its revision.
func upgradeHooks(v *state.View, s *state.Stack) (names []string) {
	stored := v.ReleaseContent(s.Name, s.Revision)
	if stored == nil || query.Deref(v.StackRevision(s.Name, s.Revision)).Chart == nil {
		return nil
	}
	for _, hook := range stored.Content.Hooks {
		if slices.Contains(hook.Events, appspec.PreUpgrade) || slices.Contains(hook.Events, appspec.PostUpgrade) {
			names = append(names, hook.Service.Name)
		}
	}
	return names
}

func startedHooks(op appspec.Operation) (names []string) {
	for _, step := range op.Steps {
		isOfUpgrade := step.Event == appspec.PreUpgrade || step.Event == appspec.PostUpgrade
		if isOfUpgrade && !step.StartedAt.IsZero() {
			names = append(names, step.Hook)
		}
	}
	return names
}

// startedJobs includes those that have failed, which may have done part of their work.
func (p *StackPlan) startedJobs(since time.Time) (names []string) {
	hasStarted := func(t *state.Task) bool {
		ran := []taskstate.State{taskstate.Starting, taskstate.Running, taskstate.Complete, taskstate.Failed}
		return slices.Contains(ran, t.Status.State) && !t.CreatedAt.Before(since)
	}
	for s := range p.base.ServicesOfStack(p.stack) {
		if p.base.IsDeployJob(s) && slices.ContainsFunc(slices.Collect(p.base.TasksOfService(s.ID)), hasStarted) {
			names = append(names, s.Spec.Name)
		}
	}
	slices.Sort(names)
	return names
}
