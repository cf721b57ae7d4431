package proxy

import (
	"time"

	"shoal/api/usage"
)

const recentSeconds = int64(usage.RecentWindow / time.Second)

// counter has the requests of one revision.
type counter struct {
	untaken usage.Counts
	open    map[*trial]struct{}
	seconds [recentSeconds + 1]struct { // a ring, which includes the current second
		unix int64
		usage.Counts
	}
}

func (p *pool) count(revision uint64, latency time.Duration, failed bool, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.counterLocked(revision)
	c.second(now).Observe(latency, failed)
	c.untaken.Observe(latency, failed)
}

// countLateFailure corrects a request that was counted as a success when its header arrived.
func (p *pool) countLateFailure(revision uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.counterLocked(revision)
	c.second(now).Failures++
	c.untaken.Failures++
}

func (p *pool) countUnanswered(revision uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.counterLocked(revision)
	c.second(now).Unanswered++
	c.untaken.Unanswered++
}

func (c *counter) second(now time.Time) *usage.Counts {
	second := &c.seconds[now.Unix()%int64(len(c.seconds))]
	if second.unix != now.Unix() {
		second.unix, second.Counts = now.Unix(), usage.Counts{Latency: second.Latency[:0]}
	}
	return &second.Counts
}

func (p *pool) counterLocked(revision uint64) *counter {
	if p.counters == nil {
		p.counters = map[uint64]*counter{}
	}
	if p.counters[revision] == nil {
		p.counters[revision] = &counter{open: map[*trial]struct{}{}}
	}
	return p.counters[revision]
}

// recent sums the complete seconds of the window. idle means that the current one has no request either.
func (c *counter) recent(now time.Time) (sum usage.Counts, idle bool) {
	idle = true
	for _, second := range c.seconds {
		age := now.Unix() - second.unix
		idle = idle && age > recentSeconds
		if age >= 1 && age <= recentSeconds {
			sum.Add(second.Counts)
		}
	}
	return sum, idle
}

// TakeRequests returns the revisions that are in use. Total has only the requests since the last call.
func (p *Proxy) TakeRequests() (list []usage.Requests) {
	now := time.Now()
	for _, tasks := range p.index.Load().pools {
		list = append(list, tasks.take(now)...)
	}
	return list
}

func (p *pool) take(now time.Time) (list []usage.Requests) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.traffic.InFlight == 0 && len(p.counters) == 0 {
		return nil
	}
	inFlight := map[uint64]int{0: p.traffic.InFlight}
	stalled := map[uint64]uint64{}
	for _, b := range p.backends {
		stalled[b.revision.Load()] += loadStalled(&b.stalled)
		n := int(b.active.Load())
		inFlight[b.revision.Load()] += n
		inFlight[0] -= n
	}
	for revision, c := range p.counters {
		recent, idle := c.recent(now)
		list = append(list, usage.Requests{
			ServiceID: p.id, Revision: revision, InFlight: inFlight[revision], Total: c.untaken, Recent: recent, Open: c.openAges(now),
			Stalled: stalled[revision],
		})
		c.untaken, inFlight[revision] = usage.Counts{}, 0
		if idle && len(c.open) == 0 {
			delete(p.counters, revision)
		}
	}
	for revision, n := range inFlight {
		if n > 0 {
			list = append(list, usage.Requests{ServiceID: p.id, Revision: revision, InFlight: n, Stalled: stalled[revision]})
		}
	}
	return list
}
