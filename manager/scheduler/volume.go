package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/binding"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// volumeGroup places the tasks of a revision that mounts volumes. It takes them one at
// a time, because each binding changes what the next task can have.
type volumeGroup struct {
	*placement
	demand *demand
	key    revisionKey
	// free ranks the nodes for tasks that can go anywhere. It is nil when out of date.
	free    queue
	reasons map[string]int
}

// groupWithVolumes returns its decisions, and the tasks whose volumes are not tracked.
func (p *placement) groupWithVolumes(d *demand, key revisionKey, tasks []*state.Task) (decisions []decision, untracked []*state.Task) {
	if p.draft == nil {
		p.draft = state.NewDraft(p.nodes.view)
	}
	g := &volumeGroup{placement: p, demand: d, key: key}
	place := func(t *state.Task, r *binding.Request) {
		dec, ok := g.place(t, r)
		if dec.bind = dec.nodeID != ""; dec.bind {
			_, ok = bindTask(p.draft, assigned(t, dec), p.now)
		}
		if ok {
			decisions = append(decisions, dec)
		}
	}
	var later []*state.Task // spread around the tasks that have no choice
	for _, t := range tasks {
		switch r := binding.Resolve(p.draft.View(), t); {
		case r == nil:
			untracked = append(untracked, t)
		case r.Conflict == nil && len(r.Anchors) == 0 && r.Prefer == "":
			later = append(later, t)
		default:
			place(t, r)
		}
	}
	defer p.discount(later)()
	g.free = nil
	for _, t := range later {
		place(t, binding.Resolve(p.draft.View(), t))
	}
	return decisions, untracked
}

func (g *volumeGroup) place(t *state.Task, r *binding.Request) (decision, bool) {
	if r.Conflict != nil {
		return g.stuck(t, noSuitableNode(r.Conflict.Message))
	}
	if t.NodeID != "" {
		return g.onNode(t, r)
	}
	if info := g.nodes.nodes[r.Prefer]; info != nil && info.node != nil && r.Fits(info.node) == "" {
		if dec, ok := g.takeOver(t, g.demand); ok {
			g.free = nil
			return dec, true
		}
		if info.reject(g.demand, t.ServiceID) == "" {
			g.free = nil
			return g.assign(t, info, g.demand, messageAssigned), true
		}
	}
	if dec, ok := g.onBestNode(t, r); ok {
		return dec, true
	}
	if o := g.replaced(t); o != nil && g.nodes.nodes[o.NodeID].node != nil && r.Fits(g.nodes.nodes[o.NodeID].node) == "" {
		if dec, ok := g.takeOver(t, g.demand); ok {
			return dec, true
		}
	}
	return g.stuck(t, g.explain(r))
}

func (g *volumeGroup) onNode(t *state.Task, r *binding.Request) (decision, bool) {
	if info := g.nodes.nodes[t.NodeID]; info != nil && info.node != nil {
		if reason := r.Fits(info.node); reason != "" {
			return g.stuck(t, noSuitableNode(reason))
		}
	}
	return g.preassigned(t, g.demand)
}

func (g *volumeGroup) onBestNode(t *state.Task, r *binding.Request) (decision, bool) {
	if !r.Unconditional() {
		g.free, g.reasons = nil, map[string]int{}
		c := newQueue(g.fitting(r), t.ServiceID, g.demand.spread).take()
		if c == nil {
			return decision{}, false
		}
		return g.assign(t, c.nodeInfo, g.demand, messageAssigned), true
	}
	if g.free == nil {
		g.free, g.reasons = g.candidates(g.demand, g.key)
	}
	for c := g.free.take(); c != nil; c = g.free.take() {
		if reason := r.Fits(c.node); reason != "" {
			g.reasons[reason]++
			g.free.placed(c, false)
			continue
		}
		dec := g.assign(t, c.nodeInfo, g.demand, messageAssigned)
		reason := c.reject(g.demand, t.ServiceID)
		if reason != "" {
			g.reasons[reason]++
		}
		g.free.placed(c, reason == "")
		return dec, true
	}
	return decision{}, false
}

// fitting returns the nodes that can take a task together with its volumes.
func (g *volumeGroup) fitting(r *binding.Request) (fit []*candidate) {
	look := func(info *nodeInfo) *candidate {
		c := g.look(info, g.demand, g.key, g.reasons)
		if c == nil {
			return nil
		}
		if reason := r.Fits(info.node); reason != "" {
			g.reasons[reason]++
			return nil
		}
		c.shares = false // the request says where the data is
		return c
	}
	if len(r.Anchors) == 0 {
		return g.all(look)
	}
	for _, p := range r.Anchors {
		if info := g.nodes.nodes[p.Location.NodeID]; info != nil && info.node != nil {
			if c := look(info); c != nil {
				fit = append(fit, c)
			}
		}
	}
	return fit
}

func noSuitableNode(reason string) string { return "no suitable node (" + reason + ")" }

func (g *volumeGroup) explain(r *binding.Request) string {
	if len(r.Anchors) == 0 {
		return explain(g.reasons)
	}
	v, p := g.draft.View(), r.Anchors[0]
	problem := ""
	switch n := v.Node(p.Location.NodeID); {
	case n == nil:
		problem = ", which was removed"
	case n.Status.State != swarm.NodeStateReady:
		problem = ", which is " + string(n.Status.State)
	case n.Spec.Availability != swarm.NodeAvailabilityActive:
		problem = ", which has availability " + string(n.Spec.Availability)
	default:
		problem = ": " + cmp.Or(g.nodes.nodes[n.ID].reject(g.demand, g.key.serviceID), r.Fits(n))
	}
	relation := " is on node "
	elsewhere := func(info *nodeInfo) *candidate { return g.look(info, g.demand, g.key, map[string]int{}) }
	if !p.Location.Driver.Local() && len(g.all(elsewhere)) > 0 {
		relation = binding.AttachedTo
	}
	return noSuitableNode(fmt.Sprint("volume ", p.Name, relation, binding.Hostname(v, p), problem))
}

// bindTask adds an assigned task and the bindings of its volumes to a draft, and returns
// those changes. It reports false if the volumes do not allow the task's node.
func bindTask(draft *state.Draft, t *state.Task, now time.Time) ([]state.Change, bool) {
	v := draft.View()
	var changes []state.Change
	if r := binding.Resolve(v, v.Task(t.ID)); r != nil {
		node := v.Node(t.NodeID)
		if binding.Down(node) || r.Fits(node) != "" { // on a down node, earlier tasks may still be running
			return nil, false
		}
		t.Volumes, changes = r.Bind(node, now)
	}
	changes = append(changes, state.Put(t))
	return changes, draft.Add(changes) == nil
}

// lastPuts drops the changes that a later one overwrites, since replicas share volumes.
func lastPuts(changes []state.Change) []state.Change {
	last := map[string]state.Object{}
	for _, c := range changes {
		if o := c.Object(); o != nil {
			last[o.Key()] = o
		}
	}
	return slices.DeleteFunc(changes, func(c state.Change) bool { return c.Object() != nil && last[c.Object().Key()] != c.Object() })
}

// adopt binds the tasks that were placed before the cluster tracked volumes. It runs
// before the first placement, which could otherwise take a slot away from its data.
func (s *Scheduler) adopt(ctx context.Context) error {
	var ids []string
	for service := range s.store.View().Services() {
		if len(binding.Mounts(&service.Spec.TaskTemplate)) > 0 {
			ids = append(ids, service.ID)
		}
	}
	return controller.Isolate(ctx, ids, func(ids []string) (int, error) {
		if changes, err := binding.Adopt(s.store.View(), ids[0], 1); err != nil || len(changes) == 0 {
			return 1, err
		}
		return 0, s.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			changes, err := binding.Adopt(v, ids[0], maxChanges)
			return lastPuts(changes), err
		})
	}, func(id string, err error) {
		s.log.Error("failed to adopt the volumes of a service", "service", id, "error", err)
	})
}
