package proxy

import (
	"cmp"
	"net/http"
	"sync/atomic"
	"time"

	"shoal/api/ingress"
)

// abandonTime is after how long a client that leaves without a response counts as failed.
const abandonTime = time.Second

// routeOutcomes counts the requests of a route by what their clients got. Unlike the counts
// of revisions, it ignores the attempts that a retry has hidden.
type routeOutcomes struct {
	match               string // of the route
	successes, failures atomic.Uint64
	stalled             atomic.Int32
}

func (o *routeOutcomes) add(hasFailed bool) {
	if hasFailed {
		o.failures.Add(1)
	} else {
		o.successes.Add(1)
	}
}

// countForRoute records a forwarded request that has ended. One that its client has spoiled says nothing of the route.
func (x *exchange) countForRoute() {
	switch {
	case x.stream: // it was counted when it began
	case x.isExcluded: // that is a problem of the node, and not of the service
	case x.isCall:
		x.route.outcomes.add(x.callFailed())
	case x.response != nil:
		x.route.outcomes.add(!x.succeeded || x.brokeOff())
	case x.status >= http.StatusInternalServerError:
		x.route.outcomes.add(true)
	case x.status == statusClientClosed && !x.uploading() && time.Since(x.startedAt) >= abandonTime:
		x.route.outcomes.add(true)
	}
}

// setRoutes returns the counts of each route, and drops those of other routes.
func (p *pool) setRoutes(routes []ingress.Route) []*routeOutcomes {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.outcomes
	p.outcomes = make(map[string]*routeOutcomes, len(routes))
	list := make([]*routeOutcomes, len(routes))
	for i, r := range routes {
		match := r.Match()
		list[i] = cmp.Or(old[match], p.outcomes[match], &routeOutcomes{match: match})
		p.outcomes[match] = list[i]
	}
	return list
}

func (p *pool) routeTotalsLocked() (totals map[string]ingress.Outcomes) {
	for match, o := range p.outcomes {
		failures := o.failures.Load()
		requests := o.successes.Load() + failures
		stalled := loadStalled(&o.stalled)
		if requests == 0 && stalled == 0 {
			continue
		}
		if totals == nil {
			totals = map[string]ingress.Outcomes{}
		}
		totals[match] = ingress.Outcomes{Requests: requests, Failures: failures, Stalled: stalled}
	}
	return totals
}
