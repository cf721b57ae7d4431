package promoter

import (
	"maps"
	"slices"
	"time"

	"shoal/api/rollout"
	"shoal/api/usage"
)

// maxSamples bounds a window. Beyond it, neighbors are merged.
const maxSamples = 128

// openLifetime is how long the open requests of a node count without a new report.
const openLifetime = 10 * time.Second

// sample is the requests of all nodes between two polls.
type sample struct {
	at          time.Time
	old, canary usage.Counts
}

// window has the recent requests at one weight of a canary.
type window struct {
	status  *rollout.Status // when the window began
	began   time.Time
	totals  map[string]map[uint64]usage.Counts // the last readings, by node and revision
	samples []sample
	open    map[string]openRequests // by node
}

// openRequests are those of one report.
type openRequests struct {
	at          time.Time
	old, canary usage.Ages
}

func newWindow(status *rollout.Status, now time.Time) *window {
	return &window{status: status, began: now, totals: map[string]map[uint64]usage.Counts{}, open: map[string]openRequests{}}
}

// read returns what the reports of nodes add to their earlier ones. A node's first report adds nothing.
func (w *window) read(serviceID string, reports map[string][]usage.Requests, now time.Time) sample {
	s := sample{at: now}
	maps.DeleteFunc(w.open, func(_ string, o openRequests) bool { return now.Sub(o.at) > openLifetime })
	for nodeID, report := range reports {
		totals, known := w.totals[nodeID]
		if !known {
			totals = map[uint64]usage.Counts{}
			w.totals[nodeID] = totals
		}
		open := openRequests{at: now}
		for _, r := range report {
			if r.ServiceID != serviceID || r.Revision == 0 {
				continue
			}
			added, continuous := r.Total.Since(totals[r.Revision])
			totals[r.Revision] = r.Total
			switch role := w.status.RoleOf(r.Revision); {
			case !known || !continuous:
			case role == rollout.Candidate:
				s.canary.Add(added)
				open.canary = open.canary.Plus(r.Open)
			case role == rollout.Active && w.status.Weight < 100: // at 100%, the last few requests are no baseline
				s.old.Add(added)
				open.old = open.old.Plus(r.Open)
			}
		}
		w.open[nodeID] = open
	}
	return s
}

// add also drops old samples, so that hours of good requests cannot hide a failure during a manual step.
func (w *window) add(s sample) {
	oldest := s.at.Add(-patience * w.status.Strategy.Canary.Hold)
	w.samples = slices.DeleteFunc(append(w.samples, s), func(s sample) bool { return s.at.Before(oldest) })
	if len(w.samples) <= maxSamples {
		return
	}
	// The pair that covers the least time is merged, so that all samples cover about the same.
	span := func(i int) time.Duration { return w.samples[i+2].at.Sub(w.samples[i].at) }
	shortest := 0
	for i := range len(w.samples) - 2 {
		if span(i) < span(shortest) {
			shortest = i
		}
	}
	a, b := w.samples[shortest], w.samples[shortest+1]
	w.samples = slices.Replace(w.samples, shortest, shortest+2, sample{a.at, a.old.Plus(b.old), a.canary.Plus(b.canary)})
}

func sum(samples []sample) (total sample) {
	for _, s := range samples {
		total.old.Add(s.old)
		total.canary.Add(s.canary)
	}
	return total
}
