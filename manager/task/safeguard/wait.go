package safeguard

import (
	"slices"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// The steps of a snapshot before a writer's change that precede the final copy. They are stored.
const (
	StepPrecopy  = "precopy"   // while the previous task runs
	StepHandOver = "hand-over" // until it has stopped
)

// HoldsBack reports whether t must wait for a snapshot, or for the restore of one.
func (c *Change) HoldsBack(t *state.Task) bool {
	return len(c.Due(t)) > 0 || len(c.Restorable(t)) > 0 || slices.ContainsFunc(c.written(t), c.isBusy)
}

func (c *Change) isBusy(p *state.PersistentVolume) bool {
	op := c.view.VolumeOperation(p.Operation)
	return op != nil && op.Change != nil && op.Type != state.OperationSnapshot
}

// KeepsPrevious reports whether the task that next replaces keeps running, because most of the data has yet to be copied.
func (c *Change) KeepsPrevious(next *state.Task) bool {
	if next.Status.State < taskstate.Assigned {
		return false // it may get its node only when the previous task has released a disk
	}
	return slices.ContainsFunc(c.Due(next), func(p *state.PersistentVolume) bool {
		op := c.view.VolumeOperation(p.Operation)
		return op == nil || op.Change == nil || !op.Change.AwaitsStop || op.Step == StepPrecopy
	})
}

// AwaitsStop reports whether the snapshot for t is finished after its predecessor has stopped. With other writers that
// would gain nothing, and they could not change until then.
func (c *Change) AwaitsStop(t *state.Task, volumes []*state.PersistentVolume) bool {
	for _, p := range volumes {
		for other := range c.view.TasksOfVolume(p.ID) {
			isOfSlot := other.ServiceID == t.ServiceID && other.Slot == t.Slot
			if !isOfSlot && binding.Writes(other, p) {
				return false
			}
		}
	}
	return !c.IsJob
}

// IsStackRestoring reports whether s waits for the data of its stack, in a rollback or a rebuild. The restore may need a CSI driver.
func IsStackRestoring(v *state.View, s *state.Service) bool {
	name := s.Spec.Labels[stackspec.Label]
	stack := v.Stack(name)
	isRollingBack := stack != nil && stack.Restore != nil
	return (isRollingBack || awaitsRebuild(v, name)) && v.CSIOf(s.ID, s.Revision) == nil
}

// awaitsRebuild reports whether a rebuild has yet to restore a volume of a stack. Its other services would fail
// meanwhile, or start before a migration that has to run again.
func awaitsRebuild(v *state.View, stack string) bool {
	if c := v.Cluster(); c == nil || !c.Rebuilding {
		return false
	}
	for s := range v.ServicesOfStack(stack) {
		for _, p := range binding.WrittenBy(v, &s.Spec) {
			isAway := p.Location.Driver.Local() && binding.Away(v.Node(p.Location.NodeID))
			if isAway && (p.Operation != "" || !p.BackupAt.IsZero()) {
				return true
			}
		}
	}
	return false
}
