package problem

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// checkEvery is the time between two rounds.
	checkEvery = 5 * time.Second
	// takeoverTime is how long a new leader ends no problem, because its controllers have not retried their objects yet.
	takeoverTime = 30 * time.Second
	// maxChanges limits one write. The rest follows in later rounds.
	maxChanges = 200
)

// Config configures a Monitor.
type Config struct {
	Store controller.Store
	Usage func(ctx context.Context, nodeID string) (usage.Report, error)
	Proxy func(context.Context, *state.Node) (ingress.Report, error)
	// Paths returns the peers from which a node receives nothing. Optional.
	Paths func(context.Context, *state.Node) (assignment.PathReport, error)
	// Certificate returns the lifetime of a node's certificate. Optional.
	Certificate func(context.Context, *state.Node) (assignment.Validity, error)
	// Failures returns the objects that controllers cannot reconcile.
	Failures func() []controller.Failure
	// Peers returns the managers. Optional.
	Peers func() []query.Peer
	// StateDiffers returns for each manager that was compared whether its state differs, by node ID. Optional.
	StateDiffers func() map[string]bool
	// GitContacts knows which Git sources have stopped asking. Optional.
	GitContacts *gitsource.Contacts
	Log         *slog.Logger
}

// Monitor keeps the list of problems.
type Monitor struct {
	config  Config
	cluster atomic.Pointer[Report] // nil unless this manager leads
	quorum  atomic.Pointer[Report]
}

// New returns a Monitor.
func New(c Config) *Monitor {
	c.Log = cmp.Or(c.Log, slog.Default())
	if c.Peers == nil {
		c.Peers = func() []query.Peer { return nil }
	}
	if c.StateDiffers == nil {
		c.StateDiffers = func() map[string]bool { return nil }
	}
	return &Monitor{config: c}
}

// Report returns the result of the last round of Run, or nil.
func (m *Monitor) Report() *Report { return m.cluster.Load() }

// Run finds the problems of the cluster until ctx ends. Only the leader runs it.
func (m *Monitor) Run(ctx context.Context) error {
	defer m.cluster.Store(nil)
	nodes := newSampler(m.config)
	var sampling sync.WaitGroup
	defer sampling.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sampling.Go(func() { nodes.run(ctx) })

	t := newTracker(clusterKinds())
	t.keepUntil = time.Now().Add(takeoverTime)
	for stored := range m.config.Store.View().Problems() {
		t.resume(stored.Problem)
	}
	for {
		report := t.observe(ctx, facts{
			view: m.config.Store.View(), now: time.Now(), samples: nodes.latest.Load(),
			peers: m.config.Peers(), stateDiffers: m.config.StateDiffers(), failures: m.config.Failures(), gitContacts: m.config.GitContacts,
		})
		m.cluster.Store(report)
		m.save(ctx, report.Problems())
		if err := backoff.Pause(ctx, checkEvery); err != nil {
			return err
		}
	}
}

// save does not fail the controller, whose restart would start all grace periods again. The next round retries.
func (m *Monitor) save(ctx context.Context, problems []api.Problem) {
	now := time.Now()
	plan := func(v *state.View) []state.Change { return append(pruneEnded(v, now), planStorage(v, problems)...) }
	if len(plan(m.config.Store.View())) == 0 {
		return
	}
	err := m.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return plan(v), nil })
	if err != nil && ctx.Err() == nil {
		m.config.Log.Warn("failed to store the list of problems", "error", err)
	}
}

// planStorage makes the stored problems equal to the given ones.
func planStorage(v *state.View, problems []api.Problem) (changes []state.Change) {
	stored := map[string]api.Problem{}
	for p := range v.Problems() {
		stored[p.Key()] = p.Problem
	}
	for _, p := range problems {
		if stored[p.ID] != p {
			changes = append(changes, state.Put(&state.Problem{Problem: p}))
		}
		delete(stored, p.ID)
	}
	changes = changes[:min(len(changes), maxChanges)]
	for _, p := range stored {
		if len(changes) >= maxChanges {
			break
		}
		changes = append(changes, planEnd(p)...)
	}
	return changes
}
