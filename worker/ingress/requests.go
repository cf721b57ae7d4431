package ingress

import (
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/api/usage"
	"shoal/worker/ingress/proxy"
)

// forgetAfter keeps idle services out of reports, unless they are being updated.
const forgetAfter = 10 * time.Minute

// requestCounts sums the requests of all processes, including those that have exited.
type requestCounts struct {
	mu       sync.Mutex
	services map[string]serviceCounts // by ID
}

type serviceCounts struct {
	tasks     []proxy.Task
	total     usage.Counts // includes past revisions
	revisions map[uint64]usage.Counts
	usedAt    time.Time
}

// Requests returns the requests of each revision, as of about a second ago.
func (s *Supervisor) Requests() []usage.Requests {
	return s.requests.report(s.currentStatus().requests, time.Now())
}

// setServices drops the counts of other services, and of revisions without a task.
func (c *requestCounts) setServices(services []proxy.Service) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := make(map[string]serviceCounts, len(services))
	for _, service := range services {
		s := c.services[service.ID]
		s.tasks = service.Tasks
		maps.DeleteFunc(s.revisions, func(revision uint64, _ usage.Counts) bool { return !s.has(revision) })
		next[service.ID] = s
	}
	c.services = next
}

func (s serviceCounts) has(revision uint64) bool {
	return revision == 0 || slices.ContainsFunc(s.tasks, func(t proxy.Task) bool { return t.Revision == revision })
}

func (s serviceCounts) updating() bool {
	return slices.ContainsFunc(s.tasks, func(t proxy.Task) bool { return t.Revision != s.tasks[0].Revision })
}

// add takes in one response of a process.
func (c *requestCounts) add(list []usage.Requests, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range list {
		s, found := c.services[r.ServiceID]
		if !found || r.Total.Empty() {
			continue
		}
		if s.revisions == nil {
			s.revisions = map[uint64]usage.Counts{}
		}
		if s.has(r.Revision) {
			s.revisions[r.Revision] = s.revisions[r.Revision].Plus(r.Total)
		}
		s.total, s.usedAt = s.total.Plus(r.Total), now
		c.services[r.ServiceID] = s
	}
}

func (c *requestCounts) total(serviceID string) usage.Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.services[serviceID].total
}

// report combines the totals with the last responses of the running processes.
func (c *requestCounts) report(last []usage.Requests, now time.Time) []usage.Requests {
	c.mu.Lock()
	defer c.mu.Unlock()
	type key struct {
		serviceID string
		revision  uint64
	}
	sums := map[key]usage.Requests{}
	for id, s := range c.services {
		if now.Sub(s.usedAt) > forgetAfter && !s.updating() {
			clear(s.revisions)
		}
		for revision, total := range s.revisions {
			sums[key{id, revision}] = usage.Requests{ServiceID: id, Revision: revision, Total: total}
		}
	}
	for _, r := range last {
		k := key{r.ServiceID, r.Revision}
		r.Total, r.Recent, r.InFlight = sums[k].Total, r.Recent.Plus(sums[k].Recent), r.InFlight+sums[k].InFlight
		r.Open = r.Open.Plus(sums[k].Open)
		r.Stalled += sums[k].Stalled
		sums[k] = r
	}
	return slices.Collect(maps.Values(sums))
}
