package problem

import (
	"cmp"
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
)

const (
	// A batch has at least this many requests, and covers at least this time.
	trendRequests = 30
	trendPeriod   = 30 * time.Second
	// A rise must last for riseTime and riseBatches.
	riseTime    = 2 * time.Minute
	riseBatches = 3
	// minRisenShare of the requests must fail, and riseFactor times the usual share.
	minRisenShare = 0.1
	riseFactor    = 3
	// usualBatches is over how many batches the usual share is averaged.
	usualBatches = 60
)

// errorTrend compares the share of a route's failed requests with its usual one.
type errorTrend struct {
	batch      ingress.Outcomes
	batchSince time.Time

	usual, last float64
	calm, risen int // batches
	risenSince  time.Time
}

func (t errorTrend) add(added ingress.Outcomes, now time.Time) errorTrend {
	t.batch = t.batch.Plus(added)
	t.batchSince = cmp.Or(t.batchSince, now)
	if t.batch.Requests < trendRequests || now.Sub(t.batchSince) < trendPeriod {
		return t
	}
	t.last = float64(t.batch.Failures) / float64(t.batch.Requests)
	if t.last > max(minRisenShare, riseFactor*t.usual) {
		t.risen++
		t.risenSince = cmp.Or(t.risenSince, now)
	} else {
		t.risen = 0
		t.risenSince = time.Time{}
		t.calm = min(t.calm+1, usualBatches)
		t.usual = min(t.usual+(t.last-t.usual)/float64(t.calm), minRisenShare)
	}
	t.batch = ingress.Outcomes{}
	t.batchSince = now
	return t
}

// degradedRoutes leaves a route to the more specific problems: most requests fail, or its last update is to blame.
func degradedRoutes(f facts) (found []condition) {
	for s := range f.view.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			if r.Port == 0 || isStopped(s) || f.view.InMaintenance(r.Host) {
				continue
			}
			match := r.Match()
			key := "errors/" + match
			t := f.samples.routes[routeKey{serviceID: s.ID, match: match}].trend
			updatedAt := query.Deref(query.Deref(s.UpdateStatus).StartedAt) // that may have been the repair
			isLasting := t.risen >= riseBatches && t.batchSince.Sub(controller.Later(t.risenSince, updatedAt)) >= riseTime
			switch {
			case t.risen == 0 && t.calm > 0:
			case !isLasting, f.view.Problem("route/"+match) != nil, f.view.VerdictOf(s).Is(api.VerdictRegressed):
				found = append(found, unknown(key))
			default:
				found = append(found, condition{
					key: key, object: routeObject(s, match), stack: stackOf(s), since: t.risenSince, grace: 2 * trendPeriod,
					summary: "more requests to " + match + " fail than usual", variant: variantOf(s, ""),
					cause: fmt.Sprintf("service %s fails %.0f%% of them", s.Spec.Name, 100*t.last), fix: "shoal service logs --tail 50 " + s.Spec.Name,
				})
			}
		}
	}
	return found
}
