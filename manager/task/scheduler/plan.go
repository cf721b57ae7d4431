package scheduler

import (
	"cmp"
	"slices"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// plan decides about every pending task in the view that nodes is at. What it
// places is counted in nodes at once, to be set right by the next sync if an
// update fails: see undo.
func plan(nodes *nodeSet, now time.Time) []decision {
	groups := map[revisionKey][]*state.Task{}
	var keys []revisionKey
	for t := range nodes.view.TasksPending() {
		if !waiting(t) {
			continue
		}
		key := revisionKey{t.ServiceID, t.Revision}
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], t)
	}
	// By rank, then in the order of age, so that a large service does not starve another.
	slices.SortFunc(keys, func(a, b revisionKey) int {
		return cmp.Or(
			cmp.Compare(placementRank(nodes.view.Service(b.serviceID)), placementRank(nodes.view.Service(a.serviceID))),
			cmp.Compare(groups[a][0].CreatedAt.UnixNano(), groups[b][0].CreatedAt.UnixNano()),
			cmp.Compare(a.serviceID, b.serviceID), cmp.Compare(a.number, b.number))
	})
	var decisions [][]decision
	p := placement{nodes: nodes, now: now}
	for _, key := range keys {
		switch d := nodes.current(key); {
		case d == nil: // the service is gone, its tasks go soon
		case d.rules != nil && len(d.rules.affinity) > 0:
			decisions = append(decisions, p.oneByOne(d, key, groups[key]))
		default:
			decisions = append(decisions, p.group(d, key, groups[key]))
		}
	}
	p.undo()
	return slices.Concat(decisions...)
}

// placementRank orders by priority. A global service wins a tie, because its task has no other node. s may be nil.
func placementRank(s *state.Service) int {
	if s == nil {
		return 0
	}
	rank := 0
	if s.Scheduling != nil {
		rank = 2 * s.Scheduling.Priority
	}
	if s.Spec.Mode.Global != nil {
		rank++
	}
	return rank
}

// placement is one round: the decisions made so far count for the next ones.
type placement struct {
	nodes *nodeSet
	now   time.Time
	done  []reservation
	draft *state.Draft // with the volumes that the round has bound; nil until needed
}

// undo takes back what the round counted: what has really been committed
// comes back as events of the store.
func (p *placement) undo() {
	for _, r := range p.done {
		r.apply(-1)
	}
}

// candidates returns the nodes that can take a task, and why others cannot: all
// that were looked at, which are all by the time that none is left.
func (p *placement) candidates(d *demand, key revisionKey) (queue, map[string]int) {
	reasons := map[string]int{}
	look := func(info *nodeInfo) *candidate { return p.look(info, d, key, reasons) }
	if len(d.spread) > 0 || len(d.volumes) > 0 || d.rules.prefers() {
		return newQueue(p.all(look), key.serviceID, d.spread), reasons
	}
	p.nodes.rank.settle()
	return &line{ahead: true, walk: p.nodes.rank.walk(d.point), look: look, rest: leaf{serviceID: key.serviceID}}, reasons
}

// look returns a node as a candidate, or nil, and counts why.
func (p *placement) look(info *nodeInfo, d *demand, key revisionKey, reasons map[string]int) *candidate {
	if reason := info.reject(d, key.serviceID); reason != "" {
		reasons[reason]++
		return nil
	}
	shares := d.request == nil && info.shares(d) // a request says where the data is
	failing := info.hasBrokenPath || info.failing(key, p.now)
	return &candidate{nodeInfo: info, failing: failing, shares: shares, score: info.score(d), tie: info.point - d.point}
}

// all looks at all nodes.
func (p *placement) all(look func(*nodeInfo) *candidate) (fit []*candidate) {
	for _, info := range p.nodes.nodes {
		if info.node == nil {
			continue
		}
		if c := look(info); c != nil {
			fit = append(fit, c)
		}
	}
	return fit
}

func (p *placement) assign(t *state.Task, info *nodeInfo, d *demand, message string) decision {
	done := info.reserve(d, t.ServiceID)
	p.done = append(p.done, done)
	status := taskstate.Status{State: taskstate.Assigned, At: p.now, Message: message}
	if t.StartAfter.After(p.now) {
		status.Err = t.Status.Err // why its predecessor ended, and that it waits
	}
	return decision{taskID: t.ID, version: t.Version.Index, nodeID: info.node.ID, claimed: done.generic, status: status}
}

// stuck records why a task stays pending, if that is news.
func (p *placement) stuck(t *state.Task, reason taskstate.Reason, explanation string) (decision, bool) {
	if t.Status.Err == explanation {
		return decision{}, false
	}
	status := t.Status
	status.Reason, status.Err, status.At = reason, explanation, p.now
	return decision{taskID: t.ID, version: t.Version.Index, explanation: explanation, status: status}, true
}
