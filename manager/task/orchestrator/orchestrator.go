// Package orchestrator turns services into tasks: it makes them, replaces
// those that end or lose their node, scales, and rolls updates out and back.
//
// It owns Task.Desired, Task.Restarts, Task.StartAfter, Task.Moves and
// Task.Unmoved, the status of tasks that it makes, the node of tasks of global
// services and of those that take another's place, and
// Service.UpdateStatus and Service.PartitionRevision. On a rollback it puts the
// service's previous spec in place, as a new revision.
//
// plan looks at one service and is pure; everything it needs to know of the
// past is in the state, so that any leader goes on where the last one was.
package orchestrator

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/id"
	"shoal/internal/metric"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Store is the replicated state as the leader sees it.
type Store = controller.Store

// Config is what an Orchestrator needs. Zero values take the default named.
type Config struct {
	Store      Store                 // required
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
	Rollbacks  Rollbacks             // a rollback skips admission, and so keeps the active routes
}

// Rollbacks plans the rollback of a failed update through admission, which is in a higher layer.
type Rollbacks interface {
	// UndoUpdate returns the changes that store s with its previous revision restored.
	UndoUpdate(v *state.View, s state.Service) []state.Change
}

const (
	// chunk is the most changes of one update: some 0.5 MiB of log.
	chunk = 2000
	// spacing is the least time between two rounds. A single change is acted on
	// at once; of a burst, each round takes what has come meanwhile.
	spacing = 10 * time.Millisecond
)

// Orchestrator is the loop. Only the leader runs it.
type Orchestrator struct {
	store   Store
	log     *slog.Logger
	made    *prometheus.CounterVec
	planned prometheus.Counter
	born    time.Time // see depend.Next

	rollbacks Rollbacks
}

// New checks c and returns an Orchestrator.
func New(c Config) (*Orchestrator, error) {
	if c.Store == nil {
		return nil, fmt.Errorf("orchestrator: no store given: %w", errdefs.ErrInvalidArgument)
	}
	var set metric.Set
	o := &Orchestrator{
		store: c.Store, log: cmp.Or(c.Log, slog.Default()), born: time.Now(), rollbacks: c.Rollbacks,
		made:    set.CounterVec("shoal_orchestrator_tasks_made_total", "Tasks created, by cause: new, restart, update or move.", "cause"),
		planned: set.Counter("shoal_orchestrator_services_planned_total", "Service reconciliations."),
	}
	return o, metric.Register(c.Registerer, set...)
}

// Run keeps services and tasks in agreement until ctx ends.
func (o *Orchestrator) Run(ctx context.Context) error {
	o.born = time.Now() // silent nodes are marked down only from now on, however long the election took
	return o.queue().Run(ctx)
}

func (o *Orchestrator) queue() *controller.Queue {
	return &controller.Queue{
		Store: o.store, Kind: state.KindService, Pace: controller.Every(spacing), MaxChanges: chunk,
		All: everything, Touched: touched,
		Plan: func(v *state.View, service string, now time.Time) (controller.Result, error) {
			out := plan(v, service, o.born, now, id.New, chunk, o.rollbacks)
			return controller.Result{Changes: out.changes, Due: out.due, More: out.more, Committed: func() { o.report(service, out) }}, nil
		},
	}
}

// report counts and logs what was done for a service.
func (o *Orchestrator) report(service string, out outcome) {
	o.planned.Inc()
	for why, n := range out.made {
		o.made.WithLabelValues(string(why)).Add(float64(n))
	}
	if s := out.status; s != nil {
		o.log.Info("service update", "service", service, "state", s.State, "message", s.Message)
	}
}
