package scheduler

import (
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// group places the pending tasks of one revision.
type group struct {
	*placement
	demand    *demand
	key       revisionKey
	decisions []decision
	// queue ranks the nodes for tasks that can go anywhere. It is nil when out of date.
	queue   queue
	reasons map[string]int // why nodes have refused
}

// group first places the tasks that have no free choice, and spreads the others around them.
func (p *placement) group(d *demand, key revisionKey, tasks []*state.Task) []decision {
	g := group{placement: p, demand: d, key: key, decisions: make([]decision, 0, len(tasks))}
	var free []*state.Task
	for _, t := range tasks {
		if !g.placeTied(t, g.demandOf(t)) {
			free = append(free, t)
		}
	}
	defer p.discount(free)()
	for _, t := range free {
		// The volumes that were bound since may have tied the task.
		if d := g.demandOf(t); d.request == nil || !g.placeTied(t, d) {
			g.place(t, d)
		}
	}
	return g.decisions
}

// demandOf adds what the volumes of a task require after the bindings of this round so far.
func (g *group) demandOf(t *state.Task) *demand {
	v := g.nodes.view
	servesDisks := g.demand.global && len(disruption.DisksServed(v, v.Service(t.ServiceID), t.NodeID)) > 0
	if !g.demand.mounts && !servesDisks && !binding.HasAnonymous(v, t) {
		return g.demand
	}
	if g.draft == nil {
		g.draft = state.NewDraft(v)
	}
	d := *g.demand
	d.servesDisks = servesDisks
	d.request = binding.Resolve(g.draft.View(), t)
	return &d
}

// placeTied decides about a task that the orchestrator or its data ties to a node, and reports whether t is one.
func (g *group) placeTied(t *state.Task, d *demand) bool {
	r, home := d.request, g.nodes.nodes[g.home(t, d)]
	switch {
	case r != nil && r.Conflict != nil:
		g.refuse(t, taskstate.ReasonNoNode, noSuitableNode(r.Conflict.Message))
		return true
	case home != nil && (g.try(t, d, home) || g.takeOver(t, d)):
	case t.NodeID != "":
		if home != nil && home.node != nil { // else the task is removed soon
			g.refuse(t, taskstate.ReasonNoNode, explainPreassigned(home, d, t.ServiceID))
		}
	case r != nil && (len(r.Anchors) > 0 || r.Prefer != ""):
		g.place(t, d)
	default:
		return false
	}
	g.queue = nil
	return true
}

// place puts a task on the best node, or else in the room of the task that it replaces.
func (g *group) place(t *state.Task, d *demand) {
	q := g.queueFor(d)
	for c := q.take(); c != nil; c = q.take() {
		if reason := refuseVolumes(c.nodeInfo, d, ""); reason != "" { // a shared queue has passed only the other filters
			g.reasons[reason]++
			q.placed(c, false)
			continue
		}
		g.accept(t, d, c.nodeInfo)
		reason := c.reject(g.demand, t.ServiceID)
		if reason != "" {
			g.reasons[reason]++
		}
		q.placed(c, reason == "")
		return
	}
	switch {
	case g.takeOver(t, d):
	case d.request != nil && len(d.request.Anchors) > 0:
		g.refuseAnchored(t, d)
	default:
		g.refuse(t, taskstate.ReasonNoNode, explain(g.reasons))
	}
}

// queueFor returns the group's queue, or a new one for a task whose volumes rule out some nodes.
func (g *group) queueFor(d *demand) queue {
	if d.request == nil || d.request.Unconditional() {
		if g.queue == nil {
			g.queue, g.reasons = g.candidates(g.demand, g.key)
		}
		return g.queue
	}
	g.queue, g.reasons = nil, map[string]int{}
	look := func(info *nodeInfo) *candidate { return g.look(info, d, g.key, g.reasons) }
	var fit []*candidate
	if len(d.request.Anchors) == 0 {
		fit = g.all(look)
	}
	for _, p := range d.request.Anchors {
		if c := look(g.nodes.nodes[p.Location.NodeID]); c != nil {
			fit = append(fit, c)
		}
	}
	return newQueue(fit, g.key.serviceID, d.spread)
}

// try puts a task on a node if the filters allow it.
func (g *group) try(t *state.Task, d *demand, info *nodeInfo) bool {
	if info.reject(d, t.ServiceID) != "" {
		return false
	}
	g.accept(t, d, info)
	return true
}

// accept assigns a task to the chosen node, and binds its volumes there.
func (g *group) accept(t *state.Task, d *demand, info *nodeInfo) {
	message := messageAssigned
	if t.NodeID != "" {
		message = messagePreassigned
	}
	dec := g.assign(t, info, g.demand, message)
	dec.bind = d.request != nil
	if dec.bind {
		if _, ok := bindTask(g.draft, assigned(t, dec), g.now); !ok {
			return
		}
	}
	g.decisions = append(g.decisions, dec)
}

func (g *group) refuse(t *state.Task, reason taskstate.Reason, explanation string) {
	if dec, ok := g.stuck(t, reason, explanation); ok {
		g.decisions = append(g.decisions, dec)
	}
}

// explainPreassigned says what is wrong with the node that the orchestrator chose.
func explainPreassigned(info *nodeInfo, d *demand, serviceID string) string {
	if reason := refuseVolumes(info, d, serviceID); reason != "" {
		return noSuitableNode(reason)
	}
	return explain(map[string]int{info.reject(d, serviceID): 1})
}
