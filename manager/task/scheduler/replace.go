package scheduler

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// replaced returns the task in whose place t will start once that has stopped:
// the one that still serves in the slot of a task that is held back. nil: none.
func (p *placement) replaced(t *state.Task) *state.Task {
	if s := p.nodes.view.Service(t.ServiceID); t.Desired != taskstate.Ready || s == nil || startsFirst(s) && !exclusive(p.nodes.view, s) {
		return nil
	}
	return predecessor(p.nodes.view, t)
}

// discount takes the tasks that others are about to replace out of the counts
// by which a service is spread, as they will not be there together. The
// result puts them back.
func (p *placement) discount(tasks []*state.Task) (restore func()) {
	var gone []*state.Task
	count := func(sign int) {
		for _, o := range gone {
			p.nodes.nodes[o.NodeID].discount(o, sign)
		}
	}
	for _, t := range tasks {
		if o := p.replaced(t); o != nil && !p.needsOwnCount(t) {
			gone = append(gone, o)
		}
	}
	count(-1)
	return func() { count(+1) }
}

// needsOwnCount reports whether t may run beside the task that it replaces, so that both count toward the limit of a node.
func (p *placement) needsOwnCount(t *state.Task) bool {
	s := p.nodes.view.Service(t.ServiceID)
	limits := s.Spec.TaskTemplate.Placement
	return limits != nil && limits.MaxReplicas > 0 && update.PrefersOverlap(p.nodes.view, s)
}

// discount takes a task that is being replaced out of the counts, or puts it back.
func (n *nodeInfo) discount(t *state.Task, sign int) {
	n.countTask(t.ServiceID, t.Desired, sign)
	n.discounted -= sign
}

// takeOver puts t on the node of the task that it replaces, into the room that
// it leaves: resources, ports and its count.
func (g *group) takeOver(t *state.Task, d *demand) bool {
	o := g.replaced(t)
	if o == nil || t.NodeID != "" && t.NodeID != o.NodeID {
		return false
	}
	info, old := g.nodes.nodes[o.NodeID], g.nodes.demand(revisionKey{o.ServiceID, o.Revision})
	if old == nil {
		return false
	}
	leave := func(sign int) {
		info.discount(o, sign)
		info.take(old, sign)
		info.claim(g.nodes.heldBy(o), sign)
	}
	leave(-1)
	defer leave(+1)
	decided := len(g.decisions)
	fits := g.try(t, d, info)
	if len(g.decisions) > decided {
		g.decisions[decided].takesRoom = update.PrefersOverlap(g.nodes.view, g.nodes.view.Service(t.ServiceID))
	}
	return fits
}

// startsFirst reports whether a task of the service may start while the one
// that it replaces still runs.
func startsFirst(s *state.Service) bool {
	for _, c := range []*swarm.UpdateConfig{s.Spec.UpdateConfig, s.Spec.RollbackConfig} {
		if c != nil && c.Order == swarm.UpdateOrderStartFirst {
			return true
		}
	}
	return false
}

// exclusive reports whether a volume, an address or an identity makes a service stop first.
func exclusive(v *state.View, s *state.Service) bool {
	return binding.Exclusive(v, &s.Spec) != "" || v.RunOf(s).Exclusive() != "" || v.HasIdentity(s.ID, s.Revision)
}
