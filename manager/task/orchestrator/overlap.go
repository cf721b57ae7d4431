package orchestrator

import (
	"slices"
	"time"

	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// overlaps reports whether next, the replacement of an outdated task, starts while that still runs.
// Unlike the order start-first, this is decided for each slot once next has a node, so it never waits for room.
func (p *planner) overlaps(old, next *state.Task) bool {
	isReplacement := wanted(old) && p.dirty(old) && !p.dirty(next)
	hasOwnRoom := next.Status.State >= taskstate.Assigned && !next.TakesRoom
	if !isReplacement || !hasOwnRoom || !update.PrefersOverlap(p.view, p.svc) {
		return false
	}
	hasUnknownSpec := old.Outdated // it was adopted after a restore
	if hasUnknownSpec || binding.MayGetData(p.view, old) || binding.Evicted(p.view, old) {
		return false
	}
	return p.allowsOverlap(old.Revision) && p.allowsOverlap(next.Revision)
}

// allowsOverlap reports whether the tasks of a revision have no data, address, identity or device to themselves.
func (p *planner) allowsOverlap(revision uint64) bool {
	if allows, isKnown := p.overlapping[revision]; isKnown {
		return allows
	}
	r := p.view.Revision(p.svc.ID, revision)
	if r == nil {
		return false
	}
	s := *p.svc
	s.Spec.TaskTemplate = r.Spec.TaskTemplate
	needsOwn := r.Run != nil && (r.Run.Exclusive() != "" || r.Run.Identity != "" || len(r.Run.Devices)+len(r.Run.DeviceRequests) > 0)
	needsOwn = needsOwn || slices.ContainsFunc(state.OverlaysOf(&s.Spec), p.hasRangePerNode)
	p.overlapping[revision] = !needsOwn && binding.OverlapConflict(p.view, &s) == ""
	return p.overlapping[revision]
}

// hasRangePerNode reports whether a network has its addresses from a config-only network, which may have only one.
func (p *planner) hasRangePerNode(networkID string) bool {
	n := p.view.Network(networkID)
	return n != nil && n.Spec.ConfigFrom != nil && n.DriverState.Name != "bridge"
}

// StopsBefore reports whether next starts only once old, a task of the same slot, has stopped.
func StopsBefore(v *state.View, old, next *state.Task) bool {
	p := newPlanner(v, next.ServiceID, time.Time{})
	if p.svc == nil || next.Desired != taskstate.Ready || next.Moves != "" {
		return false
	}
	isReplacement := old.SameIteration(next) && p.svc.RoleOf(old) == p.svc.RoleOf(next)
	return isReplacement && !p.startsFirst(old) && !p.overlaps(old, next)
}
