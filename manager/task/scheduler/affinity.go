package scheduler

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// affinity is a term with the tasks that it refers to.
type affinity struct {
	schedspec.Affinity
	ids     []string // of the Services that exist
	self    bool     // they include the service that is being placed
	imposed bool     // the term is that of Services[0]

	tasks map[string]int // by domain
	total int
}

func newAffinity(v *state.View, s *state.Service, term schedspec.Affinity) *affinity {
	a := &affinity{Affinity: term}
	for _, name := range term.Services {
		if o := v.ServiceByName(name); o != nil && !slices.Contains(a.ids, o.ID) {
			a.ids, a.self = append(a.ids, o.ID), a.self || o.ID == s.ID
		}
	}
	return a
}

// imposedBy returns what the required anti-affinity of another service means for s.
func imposedBy(other, s *state.Service) (terms []*affinity) {
	for _, term := range other.Scheduling.Affinity {
		if other.ID != s.ID && term.Apart && requires(term, s) {
			term.Services = []string{other.Spec.Name}
			terms = append(terms, &affinity{Affinity: term, ids: []string{other.ID}, imposed: true})
		}
	}
	return terms
}

// requires reports whether a term is a requirement that refers to s.
func requires(term schedspec.Affinity, s *state.Service) bool {
	return term.Weight == 0 && slices.ContainsFunc(term.Services, func(name string) bool { return strings.EqualFold(name, s.Spec.Name) })
}

// anchorOf returns the name of a service whose tasks must be near those of svc, or "".
func (s *nodeSet) anchorOf(svc *state.Service) (name string) {
	for _, other := range s.affine {
		near := func(term schedspec.Affinity) bool { return !term.Apart && requires(term, svc) }
		if other.ID != svc.ID && slices.ContainsFunc(other.Scheduling.Affinity, near) {
			name = max(name, other.Spec.Name)
		}
	}
	return name
}

func (a *affinity) String() string {
	text := "affinity to "
	switch {
	case a.imposed:
		text = "anti-affinity of "
	case a.Apart:
		text = "anti-affinity to "
	}
	if text += strings.Join(a.Services, " or "); a.Scope != "" {
		text += " by " + a.Scope
	}
	return text
}

// domain identifies the nodes that are near n. A node that lacks the label is near none.
func (a *affinity) domain(n *state.Node) (string, bool) {
	if a.Scope == "" {
		return n.ID, true
	}
	value, exists := n.Facts().Value(a.Scope)
	return strings.ToLower(value), exists
}

func (a *affinity) allows(n *state.Node) bool {
	if a.Weight > 0 {
		return true
	}
	domain, exists := a.domain(n)
	if a.Apart {
		return !exists || a.tasks[domain] == 0
	}
	first := a.self && a.total == 0
	return exists && (first || a.tasks[domain] > 0)
}

// score rewards one task nearby, and penalizes each task that should be apart.
func (a *affinity) score(n *state.Node) int {
	switch domain, exists := a.domain(n); {
	case !exists:
		return 0
	case a.Apart:
		return -a.Weight * a.tasks[domain]
	default:
		return a.Weight * min(a.tasks[domain], 1)
	}
}

// count returns the affinities with up-to-date counts.
func (r *rules) count() []*affinity {
	if r.counted == r.nodes.rank.changes {
		return r.affinity
	}
	r.counted = r.nodes.rank.changes
	for _, a := range r.affinity {
		a.tasks, a.total = map[string]int{}, 0
		for _, info := range r.nodes.nodes {
			r.countNode(a, info)
		}
	}
	return r.affinity
}

func (r *rules) countNode(a *affinity, info *nodeInfo) {
	n := 0
	for _, id := range a.ids {
		n += info.byService[id]
	}
	if a.self {
		n += info.discounted
	}
	if n == 0 || info.node == nil {
		return
	}
	if a.self && r.replaced != nil && r.replaced.NodeID == info.node.ID {
		n--
	}
	// Tasks that are about to leave attract none, or a group could never leave its node.
	_, evicts := r.policy.Untolerated(info.node.Taints, schedspec.NoExecute)
	if domain, exists := a.domain(info.node); exists && (a.Apart || !evicts && !binding.Away(info.node)) {
		a.tasks[domain] += n
		a.total += n
	}
}

// ignore leaves the task that another replaces, which may be nil, out of the counts.
func (r *rules) ignore(replaced *state.Task) {
	if r != nil && r.replaced != replaced {
		r.replaced, r.counted = replaced, 0
	}
}

// predecessor returns the task that is still meant to run in the slot of t, or nil.
func predecessor(v *state.View, t *state.Task) *state.Task {
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		sameSlot := t.Slot != 0 || o.NodeID == t.NodeID
		if o.ID != t.ID && sameSlot && t.SameIteration(o) && meantToRun(o) {
			return o
		}
	}
	return nil
}

// meantToRun reports whether t counts among the tasks of its service on its node.
func meantToRun(t *state.Task) bool { return takes(t) && t.Desired <= taskstate.Complete }

// oneByOne places the tasks of a service with affinities separately, because each placement
// changes which other nodes suit the next task.
func (p *placement) oneByOne(d *demand, key revisionKey, tasks []*state.Task) (decisions []decision) {
	v := p.nodes.view
	var tied, free []*state.Task // a task with a choice must not take the only node of another
	for _, t := range tasks {
		if r := binding.Resolve(v, t); t.NodeID != "" || r != nil && len(r.Anchors) > 0 {
			tied = append(tied, t)
		} else {
			free = append(free, t)
		}
	}
	refusal := "" // of a task that is like the remaining ones
	for _, t := range slices.Concat(tied, free) {
		replaced := predecessor(v, t)
		alike := replaced == nil && t.NodeID == "" && !d.mounts && !d.rooted
		if alike && refusal != "" {
			if dec, ok := p.stuck(t, taskstate.ReasonNoNode, refusal); ok {
				decisions = append(decisions, dec)
			}
			continue
		}
		d.rules.ignore(replaced)
		made := p.group(d, key, []*state.Task{t})
		if decisions = append(decisions, made...); alike && len(made) == 0 {
			refusal = t.Status.Err
		} else if alike {
			refusal = cmp.Or(refusal, made[0].explanation)
		}
	}
	return decisions
}
