package orchestrator

import (
	"slices"
	"time"

	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// mountPoll is how often the update of a CSI driver checks the tasks of other services.
const mountPoll = 500 * time.Millisecond

// servesDisks reports whether the service is a CSI driver that a node needs to unmount its disks.
func (p *planner) servesDisks(nodeID string) bool {
	return p.isDriver && len(disruption.DisksServed(p.view, p.svc, nodeID)) > 0
}

func (p *planner) isLastController(t *state.Task) bool {
	return p.isDriver && disruption.IsLastController(p.view, t)
}

// holdForMounts keeps the update of a CSI driver on a node whose mounts do not work. A rollback or a correction begins there.
func (p *planner) holdForMounts(s *slot, seen *update.Slot) {
	isInUpdate := seen.Dirty || len(seen.Made) > 0
	hasFault := func(t *state.Task) bool { return update.MountFault(p.view, t) != "" }
	if !p.isDriver || !isInUpdate || !slices.ContainsFunc(s.tasks, hasFault) {
		return
	}
	seen.AwaitsMounts = true
	seen.Idle = true
	if update.Active(p.svc) {
		p.wake(p.now.Add(mountPoll))
	}
}

// drivers adds the CSI drivers. Whether their tasks stay depends on disks and on the other nodes.
func drivers(v *state.View, ids map[string]bool) {
	for s := range v.Services() {
		if v.CSIOf(s.ID, s.Revision) != nil {
			ids[s.ID] = true
		}
	}
}
