// Package scheduler gives every pending task a node.
//
// It owns Task.NodeID (of tasks that the orchestrator has not bound to a node
// already), Task.GenericResources, Task.Volumes with the bindings of those volumes,
// and the step from Pending to Assigned. For a task that fits nowhere it writes why
// into Status.Err and Status.Reason.
//
// A round works on what is pending: tasks of one service revision form a group,
// every node is filtered once for a group, and a heap hands out the nodes that
// passed. What the nodes carry is kept up to date from the events of the store.
//
// Rebalance is a loop of its own. It looks at services whose tasks may be moved
// and writes Task.MoveTo, by the same counts and filters; the orchestrator makes
// the move. Advise tells what it would do.
package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Messages of the tasks that the scheduler has dealt with; clients match them.
const (
	messageAssigned    = "scheduler assigned task to node"
	messagePreassigned = "scheduler confirmed task can run on preassigned node"
)

// maxChanges bounds one update, so that no entry of the log grows too large.
const maxChanges = 2000

// maxQuiet bounds the rest between two rounds. A rest is as long as the round
// before it: a burst becomes few rounds, a lone task waits for nothing.
const maxQuiet = 100 * time.Millisecond

// Store is what the scheduler needs of the replicated state.
type Store = controller.Store

// Config is what a Scheduler needs. Zero values take the default named.
type Config struct {
	Store      Store                 // required
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
}

// Scheduler assigns tasks to nodes. One Run at a time.
type Scheduler struct {
	store   Store
	log     *slog.Logger
	metrics metrics
}

// New returns a scheduler.
func New(c Config) (*Scheduler, error) {
	if c.Store == nil {
		return nil, fmt.Errorf("scheduler: Store is required")
	}
	m, err := newMetrics(c.Registerer)
	if err != nil {
		return nil, err
	}
	return &Scheduler{store: c.Store, log: cmp.Or(c.Log, slog.Default()), metrics: m}, nil
}

// Run assigns tasks until ctx ends. Only the leader runs it.
func (s *Scheduler) Run(ctx context.Context) error {
	nodes, adopted := newNodeSet(), false
	return controller.Loop(ctx, s.store, controller.Pace{Max: maxQuiet}, func(ctx context.Context) (due time.Time, err error) {
		view := s.store.View()
		if !adopted {
			if err := s.adopt(ctx); err != nil {
				return due, err
			}
			view, adopted = s.store.View(), true
		}
		if started := time.Now(); nodes.sync(view, started) || controller.RetryDue(ctx) {
			err = s.round(ctx, nodes, started)
		}
		return time.Time{}, err
	})
}

// round places what is pending in the view that nodes is at.
func (s *Scheduler) round(ctx context.Context, nodes *nodeSet, started time.Time) error {
	object := func(d decision) controller.Object { return controller.Object{Kind: state.KindTask, ID: d.taskID} }
	err := controller.Batch(ctx, plan(nodes, started), object, func(batch []decision) (int, error) {
		batch = batch[:min(len(batch), maxChanges)]
		err := s.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			return commit(v, batch), nil
		})
		if err != nil {
			return 0, err
		}
		s.metrics.count(batch)
		return len(batch), nil
	})
	s.metrics.round.Observe(time.Since(started).Seconds())
	return err
}

// decision is what a round found for one task.
type decision struct {
	taskID      string
	version     uint64 // of the task that was looked at
	nodeID      string // empty: it fits nowhere, and explanation says why
	explanation string
	status      taskstate.Status
	claimed     claims
	bind        bool // its volumes are bound in the same update
	takesRoom   bool // see state.Task
}

// commit turns decisions into changes. A task that has changed since it was
// looked at, or whose node has gone, waits for the next round.
func commit(v *state.View, decisions []decision) []state.Change {
	changes := make([]state.Change, 0, len(decisions))
	var bound []state.Change
	var draft *state.Draft
	for _, d := range decisions {
		old := v.Task(d.taskID)
		if old == nil || old.Version.Index != d.version {
			continue
		}
		if d.nodeID != "" && v.Node(d.nodeID) == nil {
			continue
		}
		if !d.bind {
			changes = append(changes, state.Put(assigned(old, d)))
			continue
		}
		if draft == nil {
			draft = state.NewDraft(v)
		}
		if step, ok := bindTask(draft, assigned(old, d), d.status.At); ok {
			bound = append(bound, step...)
		}
	}
	return append(changes, lastPuts(bound)...)
}

// assigned returns a copy of a task with a decision applied.
func assigned(t *state.Task, d decision) *state.Task {
	task := *t
	task.Status = d.status
	if d.nodeID != "" {
		task.NodeID = d.nodeID
		task.GenericResources = d.claimed
		task.TakesRoom = d.takesRoom
	}
	return &task
}
