package promoter

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"shoal/api"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// baselinePoll is short, because every update of a service with routes or ports waits for its baseline.
const baselinePoll = 10 * time.Millisecond

// Monitor stores the verdict on each update, and fails those whose version responds worse than its
// predecessor. It runs on the leader. All fields are required.
type Monitor struct {
	Store       controller.Store
	Usage       func(ctx context.Context, nodeID string) (usage.Report, error)
	CheckRoutes func(ctx context.Context, nodeID string, check assignment.RouteCheck) ([]assignment.Response, error)
	Log         *slog.Logger
}

// Run monitors updates until ctx ends.
func (m Monitor) Run(ctx context.Context) error {
	t := &monitorTerm{Monitor: m, proxies: newProxyCache(m.Usage), observers: map[string]*observer{}}
	defer t.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	plan := func(v *state.View, serviceID string, now time.Time) (controller.Result, error) {
		return t.plan(ctx, v, serviceID, now.Round(0).UTC()), nil
	}
	queue := controller.Queue{Store: m.Store, Kind: state.KindService, All: markMonitored, Touched: markChanged, Plan: plan}
	return controller.Loop(ctx, m.Store, controller.Every(baselinePoll), queue.Round)
}

// monitorTerm is what a Monitor remembers while this manager leads.
type monitorTerm struct {
	Monitor
	proxies proxyCache
	running sync.WaitGroup

	mu        sync.Mutex
	observers map[string]*observer // by service ID
}

func (t *monitorTerm) plan(ctx context.Context, v *state.View, serviceID string, now time.Time) controller.Result {
	s, stored := v.Service(serviceID), v.Verdict(serviceID)
	if s == nil || (!isOpen(v, s) && !isWatched(v, s, now)) {
		t.stopObserver(serviceID)
		if s == nil && stored != nil {
			return controller.Result{Changes: []state.Change{state.Delete(state.KindVerdict, serviceID)}}
		}
		return controller.Result{}
	}
	found := t.observationsOf(ctx, v, s)
	if found == nil {
		return controller.Result{Due: now.Add(baselinePoll)}
	}
	c := evaluation{view: v, service: s, verdict: v.NextVerdict(s), observed: *found, now: now, due: now.Add(pollInterval)}
	switch {
	case !stored.IsAbout(s.Trial):
		c.verdict.Baseline = found.baseline
		// A migration may have broken the old version already, and a rollback to it must notice that.
		c.verdict.Working = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.verdict.Working, found.baseline.Routes))))
		c.verdict.Baseline.Crashing = wasCrashing(v, s)
	case isOpen(v, s):
		if changes := c.decide(); changes != nil {
			return controller.Result{Changes: changes, Committed: func() { t.Log.Warn("service update failed", "service", serviceID) }}
		}
	default:
		c.watch()
	}
	if !c.verdict.Result.Is(api.VerdictPending) {
		c.due = now.Add(usage.RecentWindow / 2)
	}
	if reflect.DeepEqual(c.verdict, stored) {
		return controller.Result{Due: c.due}
	}
	return controller.Result{Changes: []state.Change{state.Put(c.verdict)}, Due: c.due}
}

// observationsOf starts the observer of a service with routes or ports if necessary, and returns nil until that has taken a round.
func (t *monitorTerm) observationsOf(ctx context.Context, v *state.View, s *state.Service) *observations {
	needsPorts := s.ComparesPorts() && !v.Verdict(s.ID).IsAbout(s.Trial)
	if !s.Routed() && !needsPorts {
		t.stopObserver(s.ID)
		return &observations{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.observers[s.ID]; o != nil {
		if o.observes(s) {
			return o.latest.Load()
		}
		o.stop()
	}
	ctx, cancel := context.WithCancel(ctx)
	o := &observer{Monitor: t.Monitor, proxies: t.proxies, serviceID: s.ID, trial: *s.Trial, stop: cancel}
	t.observers[s.ID] = o
	t.running.Go(func() { o.run(ctx) })
	return nil
}

func (t *monitorTerm) stopObserver(serviceID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.observers[serviceID]; o != nil {
		o.stop()
		delete(t.observers, serviceID)
	}
}

func markMonitored(v *state.View, dirty map[string]bool) {
	for s := range v.Services() {
		if s.Trial != nil {
			dirty[s.ID] = true
		}
	}
	for r := range v.Verdicts() {
		dirty[r.ServiceID] = true
	}
}

// markChanged needs only the tasks that have started, whose monitor period can be shorter than the time between two plans.
func markChanged(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Service:
			dirty[o.ID] = true
		case *state.Verdict:
			dirty[o.ServiceID] = true
		case *state.Task:
			if s := v.Service(o.ServiceID); o.Status.Available() && s != nil && s.Trial != nil && s.UpdateStatus == nil {
				dirty[s.ID] = true
			}
		}
	}
}
