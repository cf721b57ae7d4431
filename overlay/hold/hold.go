// Package hold delays new connections to a service that has no task, and to a task
// that does not listen yet. Package filter sends their first packets to an NFQUEUE.
// The packets stay in the kernel until the Holder releases them, so there is no
// proxy and the task sees the client's address.
package hold

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/internal/backoff"
	"shoal/internal/host/hostinfo"
	"shoal/internal/wakeup"
)

const (
	// MaxHeld is how many connections to one service a node holds.
	MaxHeld = 1024
	// Timeout is how long a connection waits for a task, and how long a task has to listen.
	Timeout = time.Minute
	// pollPeriod is how often held connections are checked.
	pollPeriod = 50 * time.Millisecond
)

// Config configures a Holder. All fields are optional.
type Config struct {
	// Wake asks the leader to start a task of a service. It must be idempotent.
	Wake       func(ctx context.Context, serviceID string) error
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Targets are the destinations for which the filter queues packets.
type Targets struct {
	VIPs     map[netip.Addr]string // of sleeping services, to the service ID
	Ports    map[Port]string       // published by sleeping services, to the service ID
	Starting map[netip.Addr]Task
}

// Port is a port number with its protocol, tcp or udp.
type Port struct {
	Protocol string
	Number   uint16
}

// Task is a task on this node whose process may not listen yet.
type Task struct {
	ServiceID string
	PID       int
	Addrs     []netip.Addr
	Until     time.Time // connections are not held after this time
}

// queues is the kernel's side.
type queues interface {
	receive() ([]packet, error)
	decide(packet, verdict) error
	close() error
}

// Holder decides what happens to queued packets. It is safe for concurrent use.
type Holder struct {
	cfg     Config
	metrics *metrics
	open    func() (queues, error)
	list    func(pid int, protocol string) ([]hostinfo.Socket, error)
	opened  chan struct{} // closed when queues is set
	changed chan struct{} // 1: a connection is held, or the targets have changed

	mu      sync.Mutex
	queues  queues
	closed  bool
	targets Targets
	held    map[connectionKey]*connection
	counts  map[string]int     // of held, by service ID
	waking  map[string]bool    // services with a running wake goroutine
	sockets map[socketKey]scan // of starting tasks
}

// New returns a Holder that does nothing until Open and Run are called.
func New(cfg Config) (*Holder, error) {
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	m, err := newMetrics(cfg.Registerer)
	if err != nil {
		return nil, err
	}
	return &Holder{
		cfg: cfg, metrics: m, open: openQueues, list: hostinfo.ListenersOf, opened: make(chan struct{}), changed: make(chan struct{}, 1),
		held: map[connectionKey]*connection{}, counts: map[string]int{}, waking: map[string]bool{}, sockets: map[socketKey]scan{},
	}, nil
}

// Open binds the queues unless they are bound.
func (h *Holder) Open() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.queues != nil {
		return nil
	}
	q, err := h.open()
	if err != nil {
		return err
	}
	h.queues = q
	close(h.opened)
	return nil
}

// Close unbinds the queues for good. The kernel discards the held packets, and TCP
// clients retransmit them.
func (h *Holder) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.queues == nil || h.closed {
		return nil
	}
	h.closed = true
	return h.queues.close()
}

// Set replaces the targets. Call it after the filter has applied them.
func (h *Holder) Set(t Targets) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.targets = t
	clear(h.sockets)
	h.notify()
}

// Held returns the number of held connections by service ID. It leaves out those
// that another node may be counting.
func (h *Holder) Held() map[string]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	counts := make(map[string]int, len(h.counts))
	for _, c := range h.held {
		if c.queue != QueueDirect {
			counts[c.serviceID]++
		}
	}
	return counts
}

// Run handles packets until ctx ends.
func (h *Holder) Run(ctx context.Context) error {
	select {
	case <-h.opened:
	case <-ctx.Done():
		return ctx.Err()
	}
	var g errgroup.Group
	g.Go(func() error { return h.read(ctx) })
	var poll <-chan time.Time
	for ctx.Err() == nil {
		select {
		case <-h.changed:
		case <-poll:
		case <-ctx.Done():
		}
		poll = nil
		toWake, waiting := h.review(time.Now())
		for _, serviceID := range toWake {
			g.Go(func() error { return h.wake(ctx, serviceID) })
		}
		if waiting {
			poll = time.After(pollPeriod)
		}
	}
	_ = h.Close() // ends read; no data is buffered
	return g.Wait()
}

func (h *Holder) read(ctx context.Context) error {
	for {
		packets, err := h.queues.receive()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			h.cfg.Log.Warn("failed to read queued connections; retrying", "error", err)
			_ = backoff.Pause(ctx, pollPeriod) // the next iteration checks ctx
		}
		for _, p := range packets {
			h.admit(p, time.Now())
		}
	}
}

// wake requests a task for as long as connections wait for one. It also repeats a
// request that succeeded, because the service may have been scaled down since.
func (h *Holder) wake(ctx context.Context, serviceID string) error {
	const requestTimeout = 5 * time.Second
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for logged := false; h.keepWaking(serviceID); {
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		err := h.cfg.Wake(request, serviceID)
		cancel()
		pause := retry.Max
		if err != nil {
			pause = retry.Next()
		}
		if err != nil && !logged && ctx.Err() == nil {
			logged = true
			h.cfg.Log.Warn("failed to wake service; retrying", "service", serviceID, "error", err)
		}
		if err := backoff.Pause(ctx, pause); err != nil {
			return err
		}
	}
	return nil
}

func (h *Holder) keepWaking(serviceID string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.held {
		if c.serviceID == serviceID && c.waitsForTask() {
			return true
		}
	}
	delete(h.waking, serviceID)
	return false
}

func (h *Holder) notify() {
	wakeup.Send(h.changed)
}
