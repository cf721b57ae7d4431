package scheduler

import (
	"cmp"
	"maps"
	"slices"

	"shoal/api/schedspec"
	"shoal/internal/text/constraint"
	"shoal/raftstore/state"
)

// taintPenalty ranks a node with a prefer-no-schedule taint after all others, whatever
// the weights of the preferences add up to.
const taintPenalty = 1 << 30

// rules are a service's scheduling policy and the anti-affinity that others have for it.
// They are settings, so unlike a demand they are built anew for each round. Services
// without any have nil.
type rules struct {
	nodes     *nodeSet
	policy    *schedspec.Policy // may be nil
	required  constraint.Terms
	preferred []preference
	affinity  []*affinity
	// networkPolicy is set if the node must enforce one.
	networkPolicy bool

	counted  uint64      // the rank's changes when the tasks were counted
	replaced *state.Task // not counted: a task and its replacement are one replica
}

type preference struct {
	constraints []constraint.Constraint
	weight      int
}

// current returns the demand of a revision with the service's current rules, or nil.
func (s *nodeSet) current(key revisionKey) *demand {
	d := s.demand(key)
	if d == nil {
		return nil
	}
	r := s.rulesOf(key.serviceID)
	if r == nil && d.gpus.Empty() {
		return d
	}
	ruled := *d
	ruled.rules = r
	ruled.gpuNodes = s.gpuNodes(&ruled, key.serviceID)
	return &ruled
}

func (s *nodeSet) rulesOf(serviceID string) *rules {
	svc := s.view.Service(serviceID)
	owner := s.view.PolicyOwner(serviceID)
	networkPolicy := owner != nil && owner.NetworkPolicy != nil
	if svc == nil || svc.Scheduling == nil && len(s.affine) == 0 && !networkPolicy {
		return nil
	}
	r := &rules{nodes: s, policy: svc.Scheduling, required: svc.Scheduling.RequiredNodes(), networkPolicy: networkPolicy}
	if p := svc.Scheduling; p != nil {
		for _, term := range p.NodeAffinity {
			if term.Weight > 0 {
				parsed, _ := constraint.Parse(term.Constraints) // validated
				r.preferred = append(r.preferred, preference{parsed, term.Weight})
			}
		}
		for _, term := range p.Affinity {
			r.affinity = append(r.affinity, newAffinity(s.view, svc, term))
		}
	}
	var imposed []*affinity
	for other := range maps.Values(s.affine) {
		imposed = append(imposed, imposedBy(other, svc)...)
	}
	slices.SortStableFunc(imposed, func(a, b *affinity) int { return cmp.Compare(a.Services[0], b.Services[0]) })
	if r.affinity = append(r.affinity, imposed...); r.policy == nil && len(imposed) == 0 && !networkPolicy {
		return nil
	}
	return r
}

// applyService notes the services that have affinities, and reports whether the change may
// let a task be placed.
func (s *nodeSet) applyService(e state.Event) (relevant bool) {
	before, _ := e.Old.(*state.Service)
	after, _ := e.New.(*state.Service)
	delete(s.affine, e.Object().Key())
	if after != nil {
		s.noteAffinity(after)
	}
	return before != nil && (before.Scheduling != nil || before.NetworkPolicy != nil) ||
		after != nil && after.Scheduling != nil || after == nil && len(s.affine) > 0
}

func (s *nodeSet) noteAffinity(svc *state.Service) {
	if svc.Scheduling != nil && len(svc.Scheduling.Affinity) > 0 {
		s.affine[svc.ID] = svc
	}
}

// untolerated returns a taint with one of the effects that keeps the demand off a node.
func (d *demand) untolerated(n *state.Node, effects ...schedspec.Effect) (schedspec.Taint, bool) {
	var policy *schedspec.Policy
	if d.rules != nil {
		policy = d.rules.policy
	}
	return policy.Untolerated(n.Taints, effects...)
}

// barredBy returns a taint that keeps the demand off a node. The orchestrator decides which
// nodes a no-schedule taint closes to a global service, because existing slots stay.
func (d *demand) barredBy(n *state.Node) (schedspec.Taint, bool) {
	if d.global {
		return d.untolerated(n, schedspec.NoExecute)
	}
	return d.untolerated(n, schedspec.NoSchedule, schedspec.NoExecute)
}

func refusePolicy(n *nodeInfo, d *demand, _ string) string {
	if d.servesDisks {
		return ""
	}
	if d.rules == nil && len(n.node.Taints) == 0 {
		return ""
	}
	if taint, found := d.barredBy(n.node); found {
		return "untolerated taint " + taint.String()
	}
	if d.rules == nil {
		return ""
	}
	if !d.rules.required.Match(n.node.Facts()) {
		return "node affinity not satisfied"
	}
	for _, a := range d.rules.count() {
		if !a.allows(n.node) {
			return a.String() + " not satisfied"
		}
	}
	return ""
}

// score is how much the demand prefers a node. It is 0 if nothing applies.
func (n *nodeInfo) score(d *demand) (score int) {
	if d.rules == nil && len(n.node.Taints) == 0 {
		return 0
	}
	if _, found := d.untolerated(n.node, schedspec.PreferNoSchedule); found {
		score -= taintPenalty
	}
	if d.rules == nil {
		return score
	}
	for _, p := range d.rules.preferred {
		if constraint.MatchAll(p.constraints, n.node.Facts()) {
			score += p.weight
		}
	}
	for _, a := range d.rules.count() {
		score += a.score(n.node)
	}
	return score
}

// prefers reports whether a node may have a positive score, so that all must be examined.
func (r *rules) prefers() bool {
	return r != nil && (len(r.preferred) > 0 || slices.ContainsFunc(r.affinity, func(a *affinity) bool { return a.Weight > 0 }))
}

// tiers is a queue that offers a node only when all with a higher score are full.
type tiers []*branch

// newQueue spreads tasks over the candidates with the highest score.
func newQueue(candidates []*candidate, serviceID string, labels []label) queue {
	if !slices.ContainsFunc(candidates, func(c *candidate) bool { return c.score != 0 }) {
		return newTree(candidates, serviceID, labels)
	}
	byScore := map[int][]*candidate{}
	for _, c := range candidates {
		score := c.score
		if c.failing {
			score -= taintPenalty / 2
		}
		byScore[score] = append(byScore[score], c)
	}
	var t tiers
	for _, score := range slices.Backward(slices.Sorted(maps.Keys(byScore))) {
		t = append(t, newTree(byScore[score], serviceID, labels))
	}
	return &t
}

func (t *tiers) take() *candidate {
	for ; len(*t) > 0; *t = (*t)[1:] {
		if c := (*t)[0].take(); c != nil {
			return c
		}
	}
	return nil
}

func (t *tiers) placed(c *candidate, again bool) { (*t)[0].placed(c, again) }
