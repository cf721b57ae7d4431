// Package allocator gives tasks and services their addresses, services their
// published ports, and nodes their place in the mesh.
//
// It owns Task.Networks and the step from New to Pending, Service.Endpoint,
// Service.StaticAddrs, Node.MeshIndex and Node.Mesh. What is taken is read from the indexes of the
// state, so there is no second list that could differ from it: nothing leaks,
// and any leader goes on where the last one was.
//
// Endpoint is pure, and the API calls it in the update that creates or changes
// a service, so that a taken port is refused at once. The loop gives tasks and
// nodes what they need, and services whose spec was changed by somebody else.
// A task that cannot get its addresses stays New and says why.
package allocator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Messages of the tasks that the allocator has dealt with; clients match the
// first, which is Swarm's.
const (
	messagePending = "pending task scheduling"
	// MessageWaiting is that of a new task that lacks something; Status.Err
	// says what.
	MessageWaiting = "waiting for a network address"
)

const (
	// chunk is the most changes of one update: some 0.5 MiB of log.
	chunk = 2000
	// maxQuiet bounds the rest between two rounds. A rest is as long as the round
	// before it: a burst becomes few rounds, a lone task waits for nothing.
	maxQuiet = 100 * time.Millisecond
)

// Store is the replicated state as the leader sees it.
type Store = controller.Store

// Config is what an Allocator needs. Zero values take the default named.
type Config struct {
	Store      Store                 // required
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
}

// Allocator is the loop. Only the leader runs it, one Run at a time.
type Allocator struct {
	store   Store
	log     *slog.Logger
	metrics metrics
}

// New checks c and returns an Allocator.
func New(c Config) (*Allocator, error) {
	if c.Store == nil {
		return nil, fmt.Errorf("allocator: no store given: %w", errdefs.ErrInvalidArgument)
	}
	m, err := newMetrics(c.Registerer)
	if err != nil {
		return nil, err
	}
	return &Allocator{store: c.Store, log: cmp.Or(c.Log, slog.Default()), metrics: m}, nil
}

// Run allocates until ctx ends.
func (a *Allocator) Run(ctx context.Context) error {
	defer a.metrics.clear() // they are the leader's to tell
	t := newTerm()
	return controller.Loop(ctx, a.store, controller.Pace{Max: maxQuiet}, func(ctx context.Context) (time.Time, error) {
		v := a.store.View()
		t.note(v)
		err := a.work(ctx, t)
		a.metrics.show(v, t)
		return time.Time{}, err
	})
}

// work deals with all that was noted, in updates of at most some chunk changes.
func (a *Allocator) work(ctx context.Context, t *term) error {
	object := func(i item) controller.Object { return controller.Object{Kind: i.kind, ID: i.id} }
	for {
		w := t.take()
		err := controller.Batch(ctx, w.items, object, func(items []item) (int, error) {
			w.items = items
			return a.update(ctx, t, w)
		})
		if !errors.Is(err, controller.ErrStop) {
			return err
		}
	}
}

// update commits the plan for a prefix of w and returns its length.
func (a *Allocator) update(ctx context.Context, t *term, w worklist) (done int, err error) {
	var out outcome
	err = a.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		out = plan(v, w, time.Now().Round(0).UTC(), chunk)
		return out.changes, nil
	})
	if err != nil {
		return 0, err
	}
	a.metrics.count(out)
	remaining := len(t.todo) - out.done
	for _, text := range t.settle(w, out) {
		a.log.Warn("allocation failed", "reason", text)
	}
	if remaining != len(t.todo) { // more is to be done, and has its place in the order
		return out.done, controller.ErrStop
	}
	return out.done, nil
}
