package proxy

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

const ejectionTime = 10 * time.Second

// pool has the tasks of a service, and counts its traffic.
type pool struct {
	id, cookieName string

	mu         sync.Mutex
	tasks      []Task
	source     netip.Addr
	backends   map[string]*backend // by task ID
	serving    []*backend
	candidates []*backend
	weight     int // of the candidates, in percent
	wake       bool
	wokenAt    time.Time
	held       int           // requests
	holdTime   time.Duration // during an update
	exclusion  *exclusion    // nil unless the traffic policy keeps all ready tasks from this node

	traffic   ingress.Traffic
	idleSince time.Time
	counters  map[uint64]*counter       // by revision; only those with something to report
	outcomes  map[string]*routeOutcomes // by the route's Match
}

func newPool(id string) *pool {
	return &pool{id: id, cookieName: "shoal_" + opaque(id), idleSince: time.Now()}
}

// opaque is the same on every node, and does not reveal the ID.
func opaque(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
}

func (p *pool) set(s Service, source netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wake, p.weight = s.Wake, s.CanaryWeight
	p.holdTime = s.HoldTime
	p.exclusion = p.exclusion.updated(s)
	maps.DeleteFunc(p.traffic.Unreachable, func(port uint16, _ string) bool {
		return len(s.Tasks) == 0 || !slices.ContainsFunc(s.Routes, func(r ingress.Route) bool { return r.Port == port })
	})
	if source == p.source && slices.Equal(s.Tasks, p.tasks) {
		return
	}
	old := p.backends
	p.tasks, p.source, p.serving, p.candidates, p.backends = s.Tasks, source, nil, nil, make(map[string]*backend, len(s.Tasks))
	for _, task := range s.Tasks {
		b := old[task.ID]
		moved := b != nil && (b.addr != task.Addr || b.source != source)
		routedAgain := b != nil && b.unrouted.Load() && !task.Unrouted
		if b == nil || moved || routedAgain {
			b = newBackend(task, source)
		}
		p.backends[task.ID] = b
		b.distance = task.Distance
		b.revision.Store(task.Revision)
		wasServing := b.serving.Swap(task.Serving || task.Candidate)
		switch {
		case task.Serving:
			p.serving = append(p.serving, b)
		case task.Candidate:
			p.candidates = append(p.candidates, b)
		case wasServing:
			b.closeIdle()
		}
		b.unrouted.Store(task.Unrouted)
		b.removeIfUnused()
	}
	for id, b := range old {
		if p.backends[id] != b {
			b.remove()
		}
	}
}

func (p *pool) close() { p.set(Service{}, netip.Addr{}) }

// choice is what decides the task of a request.
type choice struct {
	port    uint16
	cookie  string
	preview bool
	draw    int // 0 to 99; below the weight, the request is for a candidate
	// isLastSend means that the request is not repeated after this task.
	isLastSend bool
}

// groupsLocked returns the tasks that a request is for, and those that may stand in for them.
func (p *pool) groupsLocked(c choice) (preferred, fallback []*backend) {
	switch {
	case c.preview && len(p.candidates) > 0:
		return p.candidates, nil
	case p.weight == 0:
		return p.serving, nil
	case withCookie(p.candidates, c.cookie) != nil, c.draw < p.weight && withCookie(p.serving, c.cookie) == nil:
		return p.candidates, p.serving
	}
	return p.serving, p.candidates
}

// available reports whether the service can respond, and whether the cookie names a task that may.
func (p *pool) available(c choice) (available, pinned bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	preferred, fallback := p.groupsLocked(c)
	return p.wake || len(preferred)+len(fallback) > 0, withCookie(preferred, c.cookie) != nil
}

func withCookie(backends []*backend, cookie string) *backend {
	for i := 0; cookie != "" && i < len(backends); i++ {
		if backends[i].cookie == cookie {
			return backends[i]
		}
	}
	return nil
}

// pick returns the task of a cookie, or else the less busy of two of the nearest, or nil.
// The caller must decrement its active and ordinary counts.
func (p *pool) pick(c choice, tried []*backend, now time.Time) *backend {
	p.mu.Lock()
	defer p.mu.Unlock()
	wasTried := func(b *backend) bool { return slices.Contains(tried, b) }
	group, fallback := p.groupsLocked(c)
	group, fallback = without(group, wasTried), without(fallback, wasTried)
	// A broken revision must not use up all attempts.
	isLastChance := c.isLastSend || len(tried) >= maxSends-1
	if len(group) == 0 || len(fallback) > 0 && isLastChance {
		group = fallback
	}
	if healthy := without(group, func(b *backend) bool { return b.ejected(c.port, now) }); len(healthy) > 0 {
		group = healthy
	}
	if len(group) == 0 {
		return nil
	}
	b := withCookie(group, c.cookie)
	if b == nil {
		group = assignment.Nearest(group, func(b *backend) assignment.Distance { return b.distance })
		n := len(group)
		i := rand.N(n)
		b = group[i]
		if other := group[(i+1+rand.N(max(1, n-1)))%n]; other.active.Load() < b.active.Load() {
			b = other
		}
	}
	b.active.Add(1)
	b.ordinary.Add(1)
	return b
}

// without copies backends only if it has to.
func without(backends []*backend, drop func(*backend) bool) []*backend {
	if !slices.ContainsFunc(backends, drop) {
		return backends
	}
	return slices.DeleteFunc(slices.Clone(backends), drop)
}

// eject records a failed connection, and avoids the task unless half of its group is avoided already.
func (p *pool) eject(b *backend, port uint16, err error, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.traffic.Unreachable == nil {
		p.traffic.Unreachable = map[uint16]string{}
	}
	p.traffic.Unreachable[port] = err.Error()
	group := p.serving
	if slices.Contains(p.candidates, b) {
		group = p.candidates
	}
	remaining := without(group, func(other *backend) bool { return other == b || other.ejected(port, now) })
	if 2*len(remaining) >= len(group) {
		b.ejectedUntil[port] = now.Add(ejectionTime)
	}
}

func (p *pool) reached(b *backend, port uint16) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b.responded = true
	delete(b.ejectedUntil, port)
	delete(p.traffic.Unreachable, port)
}

// addInFlight is called only for forwarded requests, so that refused ones do not keep a service awake.
func (p *pool) addInFlight(delta int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.traffic.InFlight += delta
	if p.traffic.InFlight == 0 {
		p.idleSince = time.Now()
	}
}

func (p *pool) report(now time.Time) ingress.Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.traffic
	t.Unreachable = maps.Clone(t.Unreachable)
	t.Routes = p.routeTotalsLocked()
	if t.InFlight == 0 {
		t.Idle = max(0, now.Sub(p.idleSince))
	}
	return t
}
