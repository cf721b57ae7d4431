package scheduler

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/gpu"
	"shoal/core/taskstate"
)

// claims are generic resources that were taken on a node for one task.
type claims []swarm.GenericResource

func namedClaims(kind string, names []string) (c claims) {
	for _, name := range names {
		c = append(c, swarm.GenericResource{NamedResourceSpec: &swarm.NamedGenericResource{Kind: kind, Value: name}})
	}
	return c
}

// need is what a task requires of one kind of generic resource.
type need struct {
	kind    string
	names   []string
	count   int64 // in addition to names
	devices bool  // for a device request, which must be given names
}

func (w need) total() int64 { return w.count + int64(len(w.names)) }

// needsOf groups reservations by kind.
func needsOf(reserved []swarm.GenericResource) (needs []need) {
	for _, r := range reserved {
		kind := gpu.KindOf(r)
		i := slices.IndexFunc(needs, func(w need) bool { return w.kind == kind })
		if i < 0 {
			i = len(needs)
			needs = append(needs, need{kind: kind, names: gpu.Names(reserved, kind)})
		}
		if d := r.DiscreteResourceSpec; d != nil {
			needs[i].count += d.Value
		}
	}
	return needs
}

// claim adds or removes generic resources that tasks hold.
func (n *nodeInfo) claim(held claims, sign int) {
	for _, r := range held {
		switch {
		case r.DiscreteResourceSpec != nil:
			n.claimed[r.DiscreteResourceSpec.Kind] += int64(sign) * r.DiscreteResourceSpec.Value
		case r.NamedResourceSpec != nil:
			tally(n.named, *r.NamedResourceSpec, sign) // two hold it while one takes over from the other
		}
	}
}

// names returns the resources of a kind that can be claimed by name, in the order of the node's description.
func (n *nodeInfo) names(kind string) []string {
	if pool := n.gpus(); pool.Kind == kind {
		return pool.IDs
	}
	return gpu.Names(n.node.Description.Resources.GenericResources, kind)
}

// freeNamed returns the names of a kind that no task holds.
func (n *nodeInfo) freeNamed(kind string) []string {
	pool := n.gpus()
	var held []string
	for r := range n.named {
		switch {
		case kind == pool.Kind && r.Kind == uncountedGPU && r.Value == allGPUs:
			return nil
		case kind == pool.Kind && (r.Kind == kind || r.Kind == uncountedGPU):
			held = append(held, pool.Resolve(r.Value)...)
		case r.Kind == kind:
			held = append(held, r.Value)
		}
	}
	return slices.DeleteFunc(n.names(kind), func(name string) bool { return slices.Contains(held, name) })
}

// counted returns the count that the node advertises for a kind, or 0 if it advertises names.
func (n *nodeInfo) counted(kind string) (total int64) {
	for _, r := range n.node.Description.Resources.GenericResources {
		if d := r.DiscreteResourceSpec; d != nil && d.Kind == kind {
			total += d.Value
		}
	}
	return total
}

// freeGeneric returns how many of a kind no task holds, by name or by count.
func (n *nodeInfo) freeGeneric(kind string) int64 {
	unnamed := max(n.counted(kind)-int64(len(n.names(kind))), 0)
	return unnamed + int64(len(n.freeNamed(kind))) - n.claimed[kind]
}

// pick returns the claims that satisfy a need, or nil if the node cannot.
func (n *nodeInfo) pick(w need) claims {
	if n.freeGeneric(w.kind)-int64(len(w.names)) < w.count {
		return nil
	}
	if n.counted(w.kind) > 0 && !w.devices && len(w.names) == 0 {
		return claims{{DiscreteResourceSpec: &swarm.DiscreteGenericResource{Kind: w.kind, Value: w.count}}}
	}
	free := n.freeNamed(w.kind)
	others := slices.DeleteFunc(slices.Clone(free), func(name string) bool { return slices.Contains(w.names, name) })
	if len(free)-len(others) < len(w.names) || int64(len(others)) < w.count {
		return nil
	}
	return namedClaims(w.kind, slices.Concat(w.names, others[:w.count]))
}

// choose picks the resources for a task that refuseGeneric has accepted.
func (n *nodeInfo) choose(d *demand) (got claims) {
	for _, w := range n.needs(d) {
		got = append(got, n.pick(w)...)
	}
	return got
}

func refuseGeneric(n *nodeInfo, d *demand, _ string) string {
	for _, w := range n.needs(d) {
		if n.pick(w) == nil {
			return "insufficient " + w.kind
		}
	}
	return ""
}

func mendGeneric(a *adviser, n *nodeInfo) (faults []fault) {
	for _, w := range n.needs(a.demand) {
		if n.pick(w) != nil {
			continue
		}
		free, advertised := n.freeGeneric(w.kind), n.names(w.kind)
		s := Step{Kind: LowerGeneric, Key: w.kind, Amount: max(free, 0), Was: w.total(), Free: free}
		s.Holders, s.Stopping = a.genericHolders(n, w.kind)
		unknown := slices.DeleteFunc(slices.Clone(w.names), func(name string) bool { return slices.Contains(advertised, name) })
		switch {
		case len(unknown) > 0:
			s = Step{Kind: AdvertiseGeneric, NodeID: n.node.ID, Key: w.kind, Value: strings.Join(unknown, ",")}
		case w.devices || len(w.names) > 0:
			s.Kind, s.Value = ReleaseGeneric, strings.Join(w.names, ",")
		}
		faults = append(faults, fault{s})
	}
	return faults
}

// genericHolders returns the services whose tasks hold resources of a kind on a node,
// and whether tasks that are stopping hold any.
func (a *adviser) genericHolders(n *nodeInfo, kind string) (ids []string, stopping bool) {
	ofKind := func(r swarm.GenericResource) bool {
		return gpu.KindOf(r) == kind || gpu.KindOf(r) == uncountedGPU && kind == n.gpus().Kind
	}
	for t := range a.nodes.view.TasksOfNode(n.node.ID) {
		switch {
		case !takes(t) || !slices.ContainsFunc(a.nodes.heldBy(t), ofKind):
		case t.Desired > taskstate.Complete:
			stopping = true
		default:
			ids = append(ids, t.ServiceID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), stopping
}
