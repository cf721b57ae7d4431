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

// baselinePoll is short, because every update of a routed service waits for its baseline.
const baselinePoll = 10 * time.Millisecond

// Judge stores the verdict on each update, and fails those whose version responds worse than its
// predecessor. It runs on the leader. All fields are required.
type Judge struct {
	Store       controller.Store
	Usage       func(ctx context.Context, nodeID string) (usage.Report, error)
	CheckRoutes func(ctx context.Context, nodeID string, check assignment.RouteCheck) ([]assignment.Response, error)
	Log         *slog.Logger
}

// Run judges updates until ctx ends.
func (j Judge) Run(ctx context.Context) error {
	t := &judgeTerm{Judge: j, proxies: newProxyCache(j.Usage), observers: map[string]*observer{}}
	defer t.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	plan := func(v *state.View, serviceID string, now time.Time) (controller.Result, error) {
		return t.plan(ctx, v, serviceID, now.Round(0).UTC()), nil
	}
	queue := controller.Queue{Store: j.Store, Kind: state.KindService, All: markJudged, Touched: markChanged, Plan: plan}
	return controller.Loop(ctx, j.Store, controller.Every(baselinePoll), queue.Round)
}

// judgeTerm is what a Judge remembers while this manager leads.
type judgeTerm struct {
	Judge
	proxies proxyCache
	running sync.WaitGroup

	mu        sync.Mutex
	observers map[string]*observer // by service ID
}

func (t *judgeTerm) plan(ctx context.Context, v *state.View, serviceID string, now time.Time) controller.Result {
	s, stored := v.Service(serviceID), v.Verdict(serviceID)
	if s == nil || (!isOpen(v, s) && !isOnProbation(v, s, now)) {
		t.stopObserver(serviceID)
		if s == nil && stored != nil {
			return controller.Result{Changes: []state.Change{state.Delete(state.KindVerdict, serviceID)}}
		}
		return controller.Result{}
	}
	found := t.evidenceOf(ctx, s)
	if found == nil {
		return controller.Result{Due: now.Add(baselinePoll)}
	}
	c := ruling{view: v, service: s, verdict: v.NextVerdict(s), evidence: *found, now: now, due: now.Add(pollInterval)}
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
		c.review()
	}
	if !c.verdict.Result.Is(api.VerdictPending) {
		c.due = now.Add(usage.RecentWindow / 2)
	}
	if reflect.DeepEqual(c.verdict, stored) {
		return controller.Result{Due: c.due}
	}
	return controller.Result{Changes: []state.Change{state.Put(c.verdict)}, Due: c.due}
}

// evidenceOf starts the observer of a routed service if necessary, and returns nil until that has taken a round.
func (t *judgeTerm) evidenceOf(ctx context.Context, s *state.Service) *evidence {
	if !s.Routed() {
		t.stopObserver(s.ID)
		return &evidence{}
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
	o := &observer{Judge: t.Judge, proxies: t.proxies, serviceID: s.ID, trial: *s.Trial, stop: cancel}
	t.observers[s.ID] = o
	t.running.Go(func() { o.run(ctx) })
	return nil
}

func (t *judgeTerm) stopObserver(serviceID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.observers[serviceID]; o != nil {
		o.stop()
		delete(t.observers, serviceID)
	}
}

func markJudged(v *state.View, dirty map[string]bool) {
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
