package overlay

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/overlay/filter"
)

const (
	// rateWindow is the time over which the connection rate is averaged.
	rateWindow = 6 * time.Second
	// scanShare limits the reading of a large conntrack table to 1/scanShare of the time.
	scanShare = 20
)

// Traffic samples the connections that this node balances for metered services.
// Without such a service it does not call the kernel.
func (p *Plane) Traffic() []usage.Traffic {
	p.mu.Lock()
	known := p.known
	p.mu.Unlock()
	traffic, err := p.meter.sample(known, p.parts.holder.Held())
	if err != nil {
		p.log.Warn("failed to count connections", "error", err)
	}
	return traffic
}

// meter derives traffic from nftables counters, which see every new connection,
// and from the conntrack table, which has the open ones.
type meter struct {
	counters    func() (map[string]uint64, error)
	connections func(visit func(filter.Connection)) error

	mu       sync.Mutex
	services map[string]*history
	open     map[string]int // by service ID, from the last scan of the conntrack table
	nextScan time.Time
}

func newMeter() *meter {
	return &meter{counters: filter.ReadCounters, connections: filter.OpenConnections, services: map[string]*history{}}
}

func (m *meter) sample(k assignment.Known, held map[string]int) ([]usage.Traffic, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	metered := map[string]assignment.Service{}
	for id, s := range k.Services {
		if s.Metered || s.Wake {
			metered[id] = s
		}
	}
	maps.DeleteFunc(m.services, func(id string, _ *history) bool { return metered[id].ID == "" })
	if len(metered) == 0 {
		return nil, nil
	}
	// Counters are read last, so that a connection that the scan misses is in them.
	if err := m.scan(metered, k.Endpoints); err != nil {
		return nil, err
	}
	counts, err := m.counters()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	var list []usage.Traffic
	for _, id := range slices.Sorted(maps.Keys(metered)) {
		count, counted := counts[id]
		if !counted { // its rules are not in effect
			delete(m.services, id)
			continue
		}
		if m.services[id] == nil {
			m.services[id] = &history{counter: count, active: now}
		}
		t := m.services[id].add(now, count, m.open[id]+held[id])
		t.ServiceID = id
		list = append(list, t)
	}
	return list, nil
}

// scan counts the open connections, unless the last scan was too recent for its cost.
func (m *meter) scan(metered map[string]assignment.Service, endpoints map[string]assignment.Endpoint) error {
	began := time.Now()
	if began.Before(m.nextScan) {
		return nil
	}
	owners := map[netip.Addr]string{}
	for _, e := range endpoints {
		if _, ok := metered[e.ServiceID]; !ok {
			continue
		}
		for _, a := range e.Mesh {
			owners[a] = e.ServiceID
		}
		for _, at := range e.Networks {
			for _, a := range at.Addrs {
				owners[a] = e.ServiceID
			}
		}
	}
	open := map[string]int{}
	err := m.connections(func(c filter.Connection) {
		if id, ok := owners[c.Backend]; ok && balanced(metered[id], c) {
			open[id]++
		}
	})
	if err == nil {
		m.open, m.nextScan = open, began.Add(scanShare*time.Since(began))
	}
	return err
}

// balanced reports whether a connection to a task of s came through a VIP or the
// routing mesh. The engine translates host-mode ports to tasks too.
func balanced(s assignment.Service, c filter.Connection) bool {
	hasVIP := func(at assignment.ServiceNetwork) bool { return slices.Contains(at.VIPs, c.Target.Addr()) }
	isPort := func(p assignment.Port) bool { return p.Protocol == c.Protocol && p.Published == c.Target.Port() }
	return slices.ContainsFunc(s.Networks, hasVIP) || slices.ContainsFunc(s.Ports, isPort)
}

// history is the recent traffic of one service.
type history struct {
	counter uint64 // the kernel's, which restarts at zero if the table is deleted
	total   uint64
	wasOpen bool
	active  time.Time // the latest time at which there may have been a connection
	totals  []total   // oldest first; only the first is older than rateWindow
}

type total struct {
	at    time.Time
	count uint64
}

func (h *history) add(now time.Time, counter uint64, open int) usage.Traffic {
	if counter != h.counter || open > 0 || h.wasOpen {
		h.active = now
	}
	if counter < h.counter {
		h.counter = 0
	}
	h.total += counter - h.counter
	h.counter, h.wasOpen = counter, open > 0
	h.totals = append(h.totals, total{now, h.total})
	for len(h.totals) > 1 && now.Sub(h.totals[1].at) >= rateWindow {
		h.totals = h.totals[1:]
	}
	// The minimum keeps two calls in quick succession from reporting a spike.
	elapsed := max(now.Sub(h.totals[0].at), time.Second)
	return usage.Traffic{Open: open, Rate: float64(h.total-h.totals[0].count) / elapsed.Seconds(), Idle: now.Sub(h.active)}
}
