// Package autoscaler sets the replica count of services that have a policy. It owns
// the Autoscaler records and the scaling history, and writes only when a count, a
// condition or a stabilization window changes. Samples stay in the leader's memory.
package autoscaler

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/autoscale"
	"shoal/api/rollout"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/metric"
	"shoal/internal/net/outbound"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

const (
	// interval is the pause between evaluations.
	interval = 2 * time.Second
	// maxChanges bounds one update.
	maxChanges = 500
)

// Config is what a Controller needs.
type Config struct {
	Store controller.Store
	// Usage asks a node for its latest measurements.
	Usage func(ctx context.Context, nodeID string) (usage.Report, error)
	// Transport reaches external signals and webhooks. Optional.
	Transport  http.RoundTripper
	Log        *slog.Logger          // default: slog.Default()
	Registerer prometheus.Registerer // default: no metrics
}

// Controller evaluates policies on the leader.
type Controller struct {
	config  Config
	client  *http.Client
	metrics *metrics

	mu       sync.Mutex
	observed map[string]autoscale.Observation // by service ID; replaced as a whole; nil unless leading
}

// New returns a Controller. It starts nothing.
func New(c Config) (*Controller, error) {
	if c.Store == nil || c.Usage == nil {
		return nil, errors.New("autoscaler: Store and Usage are required")
	}
	c.Log = cmp.Or(c.Log, slog.Default())
	a := &Controller{config: c, client: outbound.NewClient(c.Transport)}
	a.metrics = newMetrics(a)
	return a, metric.Register(c.Registerer, a.metrics)
}

// Observed returns the last evaluation of a service's policy.
func (c *Controller) Observed(serviceID string) autoscale.Observation {
	return c.observations()[serviceID]
}

func (c *Controller) observations() map[string]autoscale.Observation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.observed
}

func (c *Controller) publish(observed map[string]autoscale.Observation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observed = observed
}

// Run evaluates all policies until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	t := newTerm(c)
	ctx, cancel := context.WithCancel(ctx)
	defer c.publish(nil)
	defer c.client.CloseIdleConnections()
	defer t.calls.Wait()
	defer cancel()
	return controller.Loop(ctx, c.config.Store, controller.Every(interval), t.round)
}

// term is what the controller remembers while this manager leads.
type term struct {
	*Controller
	*collector
	seen     uint64
	services map[string]*tracked // nil: not built yet
	sorted   []*tracked          // the services by ID; nil: out of date
	obsolete map[string]bool     // services whose records may have to be deleted
	capacity scheduler.Capacity
}

func newTerm(c *Controller) *term {
	return &term{Controller: c, collector: newCollector(c), obsolete: map[string]bool{}}
}

func (t *term) round(ctx context.Context) (due time.Time, err error) {
	v := t.config.Store.View()
	t.sync(v)
	in := t.collect(ctx, v, t.sorted)
	v, now := t.config.Store.View(), time.Now().Round(0).UTC()
	t.sync(v)
	var capacity *scheduler.Capacity
	room := func() *scheduler.Capacity { // most rounds need none
		if capacity == nil {
			capacity = &t.capacity
			capacity.Sync(v, now)
		}
		return capacity
	}
	var plans []*plan
	observed := make(map[string]autoscale.Observation, len(t.services))
	for _, s := range t.sorted {
		e := evaluation{tracked: s, view: v, inputs: in, now: now, room: room}
		if p := e.run(); p != nil {
			plans = append(plans, p)
		}
		observed[s.service.ID] = e.Observation
	}
	t.publish(observed)
	if err := cmp.Or(t.commit(ctx, plans), t.deleteObsolete(ctx)); err != nil || len(t.services) == 0 {
		return due, err
	}
	return now, nil
}

// sync follows the services that have a policy, and their tasks.
func (t *term) sync(v *state.View) {
	if events, ok := v.Since(t.seen); ok && t.services != nil {
		t.follow(v, events)
	} else {
		t.trackAll(v)
	}
	t.seen = v.Index()
	if t.sorted == nil {
		for _, id := range slices.Sorted(maps.Keys(t.services)) {
			t.sorted = append(t.sorted, t.services[id])
		}
	}
}

func (t *term) follow(v *state.View, events []state.Event) {
	changed := map[string]bool{}
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Service:
			changed[o.ID] = true
		case *state.Task:
			if t.services[o.ServiceID] != nil {
				changed[o.ServiceID] = true
			}
		}
	}
	for id := range changed {
		t.track(v, id)
	}
}

func (t *term) trackAll(v *state.View) {
	if t.services == nil {
		t.services = map[string]*tracked{}
	}
	for id := range t.services {
		t.track(v, id)
	}
	for s := range v.Services() {
		t.track(v, s.ID)
	}
	for a := range v.Autoscalers() {
		t.obsolete[a.ServiceID] = true
	}
	for d := range v.ScalingDecisions("") {
		t.obsolete[d.ServiceID] = true
	}
}

func (t *term) track(v *state.View, id string) {
	s, known := v.Service(id), t.services[id]
	var p *autoscale.Policy
	if s != nil {
		p = s.AutoscalePolicy()
	}
	if p == nil || p.Mode == autoscale.Off {
		if known != nil || hasRecords(v, id) {
			t.obsolete[id], t.sorted = true, nil
		}
		delete(t.services, id)
		return
	}
	if known == nil {
		known = &tracked{}
		t.services[id], t.sorted = known, nil
	}
	known.service, known.policy, known.live = s, p.WithDefaults(), nil
	for task := range v.TasksOfService(id) {
		isLive := task.Desired <= taskstate.Running && !task.Status.State.Terminal() && !v.Stranded(task)
		if isLive && s.Rollout.RoleOf(task.Revision) == rollout.Active {
			known.live = append(known.live, task)
		}
	}
}

func hasRecords(v *state.View, serviceID string) bool {
	for range v.ScalingDecisions(serviceID) {
		return true
	}
	return v.Autoscaler(serviceID) != nil
}

func serviceObject(id string) controller.Object {
	return controller.Object{Kind: state.KindService, ID: id}
}

// commit writes the plans whose service has not changed since it was evaluated.
func (t *term) commit(ctx context.Context, plans []*plan) error {
	object := func(p *plan) controller.Object { return serviceObject(p.service.ID) }
	return controller.Batch(ctx, plans, object, func(batch []*plan) (done int, err error) {
		var written []*plan
		err = t.config.Store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			draft := state.NewDraft(v) // so that services under one quota do not take the same room
			for done, written = 0, nil; done < len(batch) && len(changes) < maxChanges; done++ {
				p := batch[done]
				if !p.current(draft.View()) {
					continue
				}
				own := p.changes(v)
				if err := draft.Add(own); err != nil {
					return nil, err
				}
				changes = append(changes, own...)
				written = append(written, p)
			}
			return changes, nil
		})
		if err != nil {
			return 0, err
		}
		for _, p := range written {
			t.report(p)
		}
		return done, nil
	})
}

func (t *term) report(p *plan) {
	for _, d := range p.decisions {
		t.metrics.decisions.WithLabelValues(string(d.Action)).Inc()
		t.config.Log.Info("autoscaling decision", "service", p.service.Spec.Name, "action", d.Action,
			"from", d.From, "to", d.To, "limit", d.Limit, "message", d.Message)
	}
}

// deleteObsolete removes the records of services that are not evaluated. The history
// stays as long as the service has a policy.
func (t *term) deleteObsolete(ctx context.Context) error {
	maps.DeleteFunc(t.obsolete, func(id string, _ bool) bool { return t.services[id] != nil })
	return controller.Batch(ctx, slices.Sorted(maps.Keys(t.obsolete)), serviceObject, func(ids []string) (int, error) {
		id := ids[0]
		err := t.config.Store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			if v.Autoscaler(id) != nil {
				changes = append(changes, state.Delete(state.KindAutoscaler, id))
			}
			if s := v.Service(id); s == nil || !query.HasAutoscaler(s) {
				for d := range v.ScalingDecisions(id) {
					changes = append(changes, state.Delete(state.KindScalingDecision, d.Key()))
				}
			}
			return changes, nil
		})
		if err == nil {
			delete(t.obsolete, id)
		}
		return 1, err
	})
}
