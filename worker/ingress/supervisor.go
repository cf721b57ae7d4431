// Package ingress runs a node's HTTP proxy as the unprivileged process shoal-ingress, which outlives the daemon.
// It binds the ports, sends the routes, replaces the process when needed, and holds the floating address.
package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/internal/tick"
	"shoal/internal/wakeup"
	"shoal/worker/ingress/proxy"
)

const (
	pollInterval = time.Second
	// busyPollInterval applies while tasks wait for their last requests.
	busyPollInterval = 200 * time.Millisecond
	// slowResponse is how long a process may delay acknowledgments, and keep the floating address, without responding.
	slowResponse = 3 * time.Second
	// killTimeout is how long it may do so before it is replaced.
	killTimeout = 10 * time.Second
	// The time that requests get to finish in a process that was replaced, and on a node that no longer serves routes.
	replacedDrain = time.Hour
	disabledDrain = 30 * time.Second
)

// Config is what a Supervisor needs. The program must call RunHelper.
type Config struct {
	NodeID   string
	StateDir string // for logs; must exist
	RunDir   string // for control sockets
	// DashboardHosts get no routes, which would receive the dashboard's cookie.
	DashboardHosts []string
	// Applied receives the indexes given to Acknowledge. It must not block.
	Applied func(index uint64)
	// Busy receives each new value of assignment.Up.Busy, before the index that it belongs to. It must not block. Optional.
	Busy func(taskIDs []string)
	// HasSession reports whether the network state is current. It must not block. Optional.
	HasSession func() bool
	// ReachesAny reports whether the data path to one of these other nodes works. It must not block. Optional.
	ReachesAny func(nodeIDs map[string]bool) bool
	// Wake asks the leader to start a task of a sleeping service. Optional.
	Wake func(ctx context.Context, serviceID string) error
	// Record stores the requests of routes. It must recognize a repeated batch that an earlier daemon has stored. Optional.
	Record     func(usage.Batch)
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
}

// Supervisor keeps the proxy process in step with the network state. It is safe for concurrent use.
type Supervisor struct {
	cfg      Config
	host     string        // to listen on; "": all addresses
	program  string        // identifies this binary
	timeout  time.Duration // killTimeout
	failures prometheus.Counter
	address  *floatingAddress
	gate     gate
	requests requestCounts
	changed  chan struct{}
	running  sync.WaitGroup
	waking   sync.Map // by service ID

	// Only Run uses these.
	table     *proxy.Table    // nil: no routes
	taskNodes map[string]bool // of the tasks that get its requests
	refused   []string        // problems of routes that are not in it
	busy      []string        // as last given to Config.Busy
	listeners listeners
	processes []*process
	restart   backoff.Backoff
	nextStart time.Time
	failure   error // of the last process

	mu         sync.Mutex
	known      *assignment.Known // the newest; nil: nothing yet
	generation uint64            // of known
	status     status
}

// New returns a Supervisor that works once Run is called.
func New(cfg Config) (*Supervisor, error) {
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	var stateErr, runErr error
	cfg.StateDir, stateErr = filepath.Abs(cfg.StateDir)
	cfg.RunDir, runErr = filepath.Abs(cfg.RunDir)
	var binary unix.Stat_t
	statErr := unix.Stat("/proc/self/exe", &binary)
	if err := errors.Join(stateErr, runErr, statErr); err != nil {
		return nil, fmt.Errorf("ingress: %w", err)
	}
	s := &Supervisor{
		cfg: cfg, program: fmt.Sprintf("%d-%d-%d", binary.Ino, binary.Size, binary.Mtim.Nano()), timeout: killTimeout,
		changed: make(chan struct{}, 1), listeners: listeners{}, restart: backoff.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second},
	}
	s.address = newFloatingAddress(s.eligible, cfg.Log)
	s.gate.applied = cfg.Applied
	var set metric.Set
	s.failures = set.Counter("shoal_ingress_process_failures_total", "Times that the proxy crashed, froze or did not start.")
	return s, metric.Register(cfg.Registerer, append(set, newCollector(s))...)
}

// Set takes the network state. It does not block.
func (s *Supervisor) Set(k assignment.Known) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !k.Ingress.Enabled {
		if s.known != nil && !s.known.Ingress.Enabled {
			return
		}
		k = assignment.Known{}
	}
	s.known = &k
	s.generation = s.gate.next()
	wakeup.Send(s.changed)
}

// Acknowledge passes an index to Config.Applied once all processes have the state of the last Set,
// or have not responded for a few seconds. It does not block.
func (s *Supervisor) Acknowledge(index uint64) { s.gate.acknowledge(index) }

// Run works until ctx ends, and leaves the process running. It does not touch one before the first Set.
func (s *Supervisor) Run(ctx context.Context) error {
	defer s.running.Wait()
	defer s.address.stop()
	defer s.listeners.closeExcept()
	var built *assignment.Known
	var nextPoll time.Time
	for backoff.Until(ctx, s.changed, nextPoll) == nil && ctx.Err() == nil {
		s.mu.Lock()
		known, generation := s.known, s.generation
		s.mu.Unlock()
		endRound := s.gate.openAfter(slowResponse)
		if built == nil {
			s.adopt(ctx)
		}
		if known != built {
			built = known
			s.setTable(*known)
		}
		s.update(ctx)
		s.reportBusy()
		s.gate.done(generation)
		s.reconcile(ctx)
		endRound()
		nextPoll = s.nextPoll()
	}
	return ctx.Err()
}

// nextPoll returns the zero time if only a change calls for another round.
func (s *Supervisor) nextPoll() time.Time {
	now := time.Now()
	switch {
	case len(s.busy) > 0:
		return now.Add(busyPollInterval)
	case s.table != nil && s.failure != nil: // an early round could miss nextStart
		return now.Add(pollInterval)
	case s.table != nil || len(s.processes) > 0: // only a call reveals a frozen process
		return now.Add(tick.Until(now, pollInterval))
	}
	return time.Time{}
}

// Remove stops the processes and releases the floating address, for a node that leaves. Run must have returned.
func (s *Supervisor) Remove() error {
	for _, p := range s.processes {
		p.kill()
	}
	return errors.Join(s.address.release(), os.RemoveAll(s.cfg.RunDir))
}
