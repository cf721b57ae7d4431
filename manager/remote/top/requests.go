package top

import (
	"context"
	"maps"
	"slices"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/raftstore/state"
)

// proxyUsage indexes the reports of the ingress nodes.
type proxyUsage struct {
	requests map[string][]usage.Requests // by service ID
	missing  []usage.MissingNode
	reported bool
}

func (n Nodes) ofProxies(ctx context.Context, v *state.View) proxyUsage {
	p, nodes := proxyUsage{requests: map[string][]usage.Requests{}}, v.Whole().IngressNodes()
	report := func(ctx context.Context, node *state.Node) (usage.Report, error) { return n.Report(ctx, node.ID) }
	for i, reply := range noderpc.Each(ctx, fanout(nodes), report) {
		if reply.Err != nil {
			p.missing = append(p.missing, missingNode(v, nodes[i].ID, reply.Err))
			continue
		}
		p.reported = true
		for _, r := range reply.Value.Requests {
			p.requests[r.ServiceID] = append(p.requests[r.ServiceID], r)
		}
	}
	return p
}

func (p proxyUsage) addTo(s *usage.ServiceUsage) {
	for _, node := range p.missing {
		if !slices.ContainsFunc(s.Missing, func(other usage.MissingNode) bool { return other.ID == node.ID }) {
			s.Missing = append(s.Missing, node)
		}
	}
	if !p.reported {
		return
	}
	s.Requests = new(rateOf(p.requests[s.ID]))
	byRevision := map[uint64][]usage.Requests{}
	for _, r := range p.requests[s.ID] {
		if r.Revision != 0 && (r.Recent.Requests > 0 || r.InFlight > 0) {
			byRevision[r.Revision] = append(byRevision[r.Revision], r)
		}
	}
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(byRevision))) {
		s.Revisions = append(s.Revisions, usage.RevisionRate{Revision: revision, RequestRate: rateOf(byRevision[revision])})
	}
}

func rateOf(reports []usage.Requests) (rate usage.RequestRate) {
	var sum usage.Counts
	for _, r := range reports {
		sum.Add(r.Recent)
		rate.InFlight += r.InFlight
	}
	rate.PerSecond, rate.P95 = float64(sum.Requests)/usage.RecentWindow.Seconds(), sum.P95()
	rate.ErrorPercent = 100 * float64(sum.Failures) / float64(max(sum.Requests, sum.Failures, 1))
	return rate
}
