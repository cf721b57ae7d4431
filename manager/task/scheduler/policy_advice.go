package scheduler

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
)

// fixPolicy lists the taints, node affinity and affinities that keep a task off a node.
func fixPolicy(a *adviser, n *nodeInfo) (faults []fault) {
	for _, taint := range n.node.Taints {
		alone := *n.node
		alone.Taints = []schedspec.Taint{taint}
		if _, found := a.demand.barredBy(&alone); found {
			faults = append(faults, fault{
				{Kind: Tolerate, Value: taint.String()},
				{Kind: RemoveTaint, NodeID: n.node.ID, Value: taint.String()},
			})
		}
	}
	r := a.demand.rules
	if r == nil {
		return faults
	}
	for _, text := range r.nearestUnmet(n) {
		faults = append(faults, append(labelSteps(n, text), Step{Kind: RelaxNodeAffinity, Value: text}))
	}
	for _, term := range r.count() {
		if term.allows(n.node) {
			continue
		}
		step := Step{Kind: RelaxAffinity, Value: term.String()}
		if !term.Apart {
			step.Key = term.Services[0]
		}
		if term.imposed {
			step.Holders = term.ids
		}
		faults = append(faults, fault{step})
	}
	return faults
}

// nearestUnmet returns what a node lacks for the required term that it comes closest to.
func (r *rules) nearestUnmet(n *nodeInfo) (nearest []string) {
	if r.required.Match(n.node.Facts()) {
		return nil
	}
	for _, term := range r.policy.NodeAffinity {
		unmet := Unmet(n.node, &swarm.Placement{Constraints: term.Constraints})
		if term.Weight == 0 && (nearest == nil || len(unmet) < len(nearest)) {
			nearest = unmet
		}
	}
	return nearest
}

// after returns the rules as they would be after the steps. r may be nil.
func (r *rules) after(nodes *nodeSet, steps []Step) *rules {
	next := rules{nodes: nodes}
	if r != nil {
		r.count() // once for all copies
		next = *r
	}
	for _, s := range steps {
		switch s.Kind { //nolint:exhaustive // Apply makes the other changes
		case Tolerate:
			policy := schedspec.Policy{}
			if next.policy != nil {
				policy = *next.policy
			}
			toleration, _ := schedspec.ParseToleration(s.Value) // a stored taint
			policy.Tolerations = append(slices.Clone(policy.Tolerations), toleration)
			next.policy = &policy
		case RelaxNodeAffinity:
			next.required = nil
		case RelaxAffinity:
			next.affinity = slices.DeleteFunc(slices.Clone(next.affinity), func(a *affinity) bool { return a.String() == s.Value })
		}
	}
	return &next
}
