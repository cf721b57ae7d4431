package proxy

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	probeInterval = time.Second
	// daemonTimeout is how long after its last request the daemon counts as stopped. It sends one each second.
	daemonTimeout = 5 * time.Second
	maxProbes     = 256 // at the same time, for one service
)

// freshness is how far the table can be trusted.
type freshness int

const (
	current freshness = iota
	// disconnected may hold for all nodes at once, as after a loss of quorum.
	disconnected
	// noDaemon is a fault of this node, so others are likely to have a newer table.
	noDaemon
)

// health decides whether a proxy still reaches its tasks when its daemon cannot confirm that.
type health struct {
	mu          sync.Mutex
	confirmedAt time.Time
	isConnected bool
	isolated    bool        // the result of the last probes
	probeDue    *time.Timer // never fires while the table is current
}

func (h *health) freshnessLocked(now time.Time) freshness {
	switch {
	case now.Sub(h.confirmedAt) >= daemonTimeout:
		return noDaemon
	case !h.isConnected:
		return disconnected
	}
	return current
}

// Confirm tells the proxy that the daemon runs, and whether it has both a session and a path to the tasks.
// Call it about once a second.
func (p *Proxy) Confirm(isConnected bool) {
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	wasConnected := p.health.isConnected
	p.health.confirmedAt = time.Now()
	p.health.isConnected = isConnected
	switch {
	case isConnected:
		p.health.isolated = false
		p.health.probeDue.Reset(daemonTimeout)
	case wasConnected:
		p.health.probeDue.Reset(0)
	}
}

// Excluded reports whether traffic policies leave this node no task. That fails the health check, but is no fault.
func (p *Proxy) Excluded() bool { return p.index.Load().allExcluded }

// Isolated reports whether the tasks cannot be reached. That fails the health check.
func (p *Proxy) Isolated() bool {
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	return p.health.isolated
}

// ProbeTasks keeps Isolated up to date until ctx ends. It sleeps while the daemon confirms the table.
func (p *Proxy) ProbeTasks(ctx context.Context) {
	p.health.whileOutdated(ctx, func() { p.probe(ctx, time.Now()) })
}

// whileOutdated calls probe as soon as the table is not current, and then at intervals, until ctx ends.
func (h *health) whileOutdated(ctx context.Context, probe func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.probeDue.C:
		}
		probe()
		h.mu.Lock()
		if h.freshnessLocked(time.Now()) != current {
			h.probeDue.Reset(probeInterval)
		}
		h.mu.Unlock()
	}
}

func (p *Proxy) probe(ctx context.Context, now time.Time) {
	h := &p.health
	h.mu.Lock()
	before := h.freshnessLocked(now)
	h.mu.Unlock()
	if before == current {
		return
	}
	isolated := p.index.Load().isolated(ctx, before)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.freshnessLocked(now) == before {
		h.isolated = isolated
	}
}

// isolated reports whether no task responds. Without a daemon it is enough that one service with tasks on other
// nodes does not, because an update has probably replaced them.
func (ix *index) isolated(ctx context.Context, state freshness) bool {
	var all []netip.AddrPort
	var lostService atomic.Bool
	var probes errgroup.Group
	probes.SetLimit(maxProbes)
	for _, s := range ix.services {
		targets, hasRemote := targetsOf(s)
		all = append(all, targets...)
		if state == noDaemon && hasRemote {
			probes.Go(func() error {
				if !reachesAny(ctx, ix.source, targets) {
					lostService.Store(true)
				}
				return nil
			})
		}
	}
	_ = probes.Wait() // they return nil
	return lostService.Load() || len(all) > 0 && !reachesAny(ctx, ix.source, all)
}

// targetsOf returns the routed ports of the tasks that get requests, and whether one of those is on another node.
func targetsOf(s Service) (targets []netip.AddrPort, hasRemote bool) {
	var ports []uint16
	for _, r := range s.Routes {
		if r.Port != 0 && !slices.Contains(ports, r.Port) {
			ports = append(ports, r.Port)
		}
	}
	for _, task := range s.Tasks {
		if !task.Serving && !task.Candidate {
			continue
		}
		for _, port := range ports {
			targets = append(targets, netip.AddrPortFrom(task.Addr, port))
			hasRemote = hasRemote || !task.Local
		}
	}
	return targets, hasRemote
}

// reachesAny tries one target, which usually suffices, and then all of them. So a failure is also confirmed.
func reachesAny(ctx context.Context, source netip.Addr, targets []netip.AddrPort) bool {
	if reaches(ctx, source, targets[rand.N(len(targets))]) {
		return true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var reached atomic.Bool
	var probes errgroup.Group
	probes.SetLimit(maxProbes)
	for _, target := range targets {
		probes.Go(func() error {
			if reaches(ctx, source, target) {
				reached.Store(true)
				cancel()
			}
			return nil
		})
	}
	_ = probes.Wait() // they return nil
	return reached.Load()
}

// reaches counts a refusal as a response: the path works, and another node would do no better.
func reaches(ctx context.Context, source netip.Addr, target netip.AddrPort) bool {
	conn, err := dialerFrom(source).DialContext(ctx, "tcp", target.String())
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	conn.Close()
	return true
}

func dialerFrom(source netip.Addr) *net.Dialer {
	dialer := &net.Dialer{Timeout: dialTimeout}
	if source.IsValid() {
		dialer.LocalAddr = &net.TCPAddr{IP: source.AsSlice()}
		dialer.Control = choosePortAtConnect
	}
	return dialer
}
