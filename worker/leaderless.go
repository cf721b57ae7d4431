package worker

import (
	"cmp"
	"slices"

	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// StoppedService is a service with a task on this node that is meant to run, but has ended.
type StoppedService struct {
	Name, Stack string
	Reason      string // why it is not running yet
}

// StoppedServices returns them by name. Call it while there is no session; otherwise the leader replaces such tasks.
func (w *Worker) StoppedServices() (stopped []StoppedService) {
	for _, t := range w.held.tasks() {
		isFinished := t.Job && t.Status.State == taskstate.Complete
		if t.Desired > taskstate.Complete || !t.Status.State.Terminal() || isFinished || t.Spec == nil {
			continue
		}
		reason := cmp.Or(w.executor.RestartBlocker(t), "it is restarted after a delay")
		if w.isOutdated.Load() {
			reason = "the node was off for over a day, so only a manager can start it again"
		}
		stopped = append(stopped, StoppedService{Name: t.ServiceName, Stack: t.Spec.ServiceLabels[stackspec.Label], Reason: reason})
	}
	slices.SortFunc(stopped, func(a, b StoppedService) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Reason, b.Reason))
	})
	return slices.Compact(stopped)
}

// onRefused ends local restarts: a manager has answered that this node was removed, or is a copy of another.
func (w *Worker) onRefused(err error) {
	w.executor.SetManaged(true)
	if told := w.cfg.Session.OnRefused; told != nil {
		told(err)
	}
}

// configsOf returns the configs of the tasks that are meant to run. Unlike secrets they are saved,
// so that those tasks can start after a reboot.
func (v *values) configsOf(tasks []assignment.Task) (configs []assignment.Value) {
	seen := map[string]bool{}
	for _, t := range tasks {
		if t.Desired != taskstate.Running || t.Spec == nil || t.Spec.Task.ContainerSpec == nil {
			continue
		}
		for _, ref := range t.Spec.Task.ContainerSpec.Configs {
			if value, ok, _ := v.Value(ref.ConfigID); ok && !seen[value.ID] {
				seen[value.ID] = true
				configs = append(configs, value)
			}
		}
	}
	return configs
}
