package promoter

import (
	"context"
	"iter"
	"time"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

type usageFunc func(ctx context.Context, nodeID string) (usage.Report, error)

// proxyReports are the requests of the nodes that have responded, by node ID.
type proxyReports = map[string][]usage.Requests

// askProxies also returns how long to wait before the next call.
func askProxies(ctx context.Context, v *state.View, report usageFunc) (proxyReports, time.Duration) {
	nodes := v.IngressNodes()
	reports := proxyReports{}
	fanout := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: pollTimeout}
	ask := func(ctx context.Context, n *state.Node) (usage.Report, error) { return report(ctx, n.ID) }
	for i, reply := range noderpc.Each(ctx, fanout, ask) {
		if reply.Err == nil {
			reports[nodes[i].ID] = reply.Value.Requests
		}
	}
	return reports, max(pollInterval, time.Duration(len(nodes))*nodeBudget)
}

// requestsOf yields the requests that have reached the tasks of a service.
func requestsOf(reports proxyReports, serviceID string) iter.Seq[usage.Requests] {
	return func(yield func(usage.Requests) bool) {
		for _, report := range reports {
			for _, r := range report {
				if r.ServiceID == serviceID && r.Revision != 0 && !yield(r) {
					return
				}
			}
		}
	}
}

// proxyCache lets the observers of all services share one round of requests.
type proxyCache struct {
	usage usageFunc
	last  chan *cachedReports // holds one value, except during a round
}

type cachedReports struct {
	reports    proxyReports
	reportedAt map[string]time.Time // by node ID
	askedAt    time.Time
	pause      time.Duration
}

func newProxyCache(report usageFunc) proxyCache {
	c := proxyCache{usage: report, last: make(chan *cachedReports, 1)}
	c.last <- &cachedReports{reportedAt: map[string]time.Time{}}
	return c
}

// get repeats the last report of a node that is slow to respond, because a gap would hide every failure.
func (c proxyCache) get(ctx context.Context, v *state.View, maxAge time.Duration) proxyReports {
	cached := <-c.last
	defer func() { c.last <- cached }()
	if time.Since(cached.askedAt) < max(maxAge, cached.pause) {
		return cached.reports
	}
	reports, pause := askProxies(context.WithoutCancel(ctx), v, c.usage) // other observers use the result too
	cached.askedAt = time.Now()
	cached.pause = pause
	for nodeID := range reports {
		cached.reportedAt[nodeID] = cached.askedAt
	}
	for nodeID, at := range cached.reportedAt {
		if time.Since(at) > openLifetime {
			delete(cached.reportedAt, nodeID)
		} else if at.Before(cached.askedAt) {
			reports[nodeID] = cached.reports[nodeID]
		}
	}
	cached.reports = reports
	return reports
}
