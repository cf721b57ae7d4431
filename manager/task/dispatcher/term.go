package dispatcher

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/errgroup"

	"shoal/internal/id"
	"shoal/internal/tick"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

const (
	// judgeEvery is how often silence is judged: it adds to DownAfter.
	judgeEvery = 250 * time.Millisecond
	// calmFor is for how long nobody need be judged after a look at which none was
	// missing: whoever falls silent then is found missing by the next one, long before
	// DownAfterDead.
	calmFor = time.Second
	// stallAfter is the gap between two rounds after which the leader must
	// assume that it was not running.
	stallAfter = time.Second
	// reconnectGrace extends the grace period after the leader has failed to open sessions. A refused
	// worker tries the managers in random order: with two unreachable, it returns after up to 12 s.
	reconnectGrace = 8 * time.Second
	// orphansEvery is how often nodes that are gone for good are looked for.
	orphansEvery = time.Minute
)

var errNotLeading = fmt.Errorf("this manager is not the leader: %w", errdefs.ErrUnavailable)

// Run keeps the cluster's nodes until ctx ends. Only the leader runs it, in
// each of its terms.
func (d *Dispatcher) Run(ctx context.Context) error {
	t := &term{d: d, name: id.New(), ledger: newLedger(time.Now()), firstIndex: d.cfg.Store.View().Index()}
	d.setTerm(t)
	defer d.setTerm(nil)
	defer d.metrics.brake.Set(0)
	defer d.metrics.leaving.Set(0)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return t.judgeOn(ctx) })
	g.Go(func() error { return t.withdraw(ctx) })
	if d.cfg.HostResponds != nil {
		g.Go(func() error { return t.probeHosts(ctx) })
	}
	return g.Wait()
}

// judgeOn keeps the nodes' states until ctx ends.
func (t *term) judgeOn(ctx context.Context) error {
	for {
		if err := t.round(ctx, time.Now()); err != nil {
			return fmt.Errorf("monitor nodes: %w", err)
		}
		if err := tick.Wait(ctx, judgeEvery); err != nil {
			return err
		}
	}
}

func (d *Dispatcher) setTerm(t *term) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.term = t
}

// Report writes down what a manager has heard. It returns when that is
// committed, and fails unless this manager leads.
func (d *Dispatcher) Report(ctx context.Context, b Batch) (Answer, error) {
	d.mu.Lock()
	t := d.term
	d.mu.Unlock()
	if t == nil {
		return Answer{}, errNotLeading
	}
	began := time.Now()
	h := t.ledger.hear(d.cfg.Store.View(), b, began)
	answer := Answer{Refused: h.refused, Term: t.name}
	err := d.storeAdoptions(ctx, h.opened)
	if err == nil {
		err = d.storeNodes(ctx, h.opened, b.Descriptions, h.revived)
	}
	if err != nil {
		if time.Since(began) > stallAfter {
			// No session can open while commits time out, so missing heartbeats prove nothing.
			t.ledger.excuse(time.Now().Add(reconnectGrace))
		}
		return Answer{}, fmt.Errorf("store node status: %w", err)
	}
	if err := t.clearStale(ctx, b); err != nil {
		return Answer{}, fmt.Errorf("store node status: %w", err)
	}
	if err := d.storeStatuses(ctx, b.Statuses); err != nil {
		return Answer{}, fmt.Errorf("store task status: %w", err)
	}
	answer.Index = d.cfg.Store.View().Index()
	return answer, nil
}

// Left writes down that a node has left the cluster and closed its session: it
// is down from now on, without a wait for signs of life. It fails unless this
// manager leads.
func (d *Dispatcher) Left(ctx context.Context, nodeID string) error {
	d.mu.Lock()
	t := d.term
	d.mu.Unlock()
	if t == nil {
		return errNotLeading
	}
	err := d.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		return planLeft(v, nodeID, time.Now(), t.confirmed), nil
	})
	if err != nil {
		return fmt.Errorf("process leave of node %s: %w", nodeID, err)
	}
	d.cfg.Log.Info("node left", "node", nodeID)
	return nil
}

// term is what the leader remembers from round to round.
type term struct {
	d          *Dispatcher
	name       string
	ledger     *ledger
	firstIndex uint64    // of the state when the term began
	last       time.Time // of the last round
	judgeDue   time.Time
	braked     bool
	index      uint64 // removed nodes have been looked for up to here
	orphansDue time.Time
}

func (t *term) round(ctx context.Context, now time.Time) error {
	if !t.last.IsZero() && now.Sub(t.last) > stallAfter {
		t.d.cfg.Log.Warn("leader stalled; resetting the heartbeat grace period for all nodes", "for", now.Sub(t.last))
		t.ledger.excuse(now)
	}
	t.last = now
	if err := t.judge(ctx, now); err != nil {
		return err
	}
	if err := t.giveUpRemoved(ctx, now); err != nil {
		return err
	}
	if err := t.giveUpDown(ctx, now); err != nil {
		return err
	}
	// A slow commit is no stall of this process: words are still heard meanwhile.
	t.last = time.Now()
	return nil
}

// judge declares silent nodes down.
func (t *term) judge(ctx context.Context, now time.Time) error {
	if now.Before(t.judgeDue) {
		return nil
	}
	v := t.d.cfg.Store.View()
	j := t.ledger.judge(v, now, t.d.cfg.Presence)
	if j.lost == 0 && len(j.restarting) == 0 {
		t.judgeDue = now.Add(calmFor)
	}
	t.brake(j)
	suspend := func(v *state.View, ids []string) []state.Change { return planBraked(v, ids, t.confirmed) }
	if _, err := t.updateEach(ctx, state.KindNode, j.braked, suspend); err != nil {
		return err
	}
	await := func(v *state.View, ids []string) []state.Change {
		return planUnreachable(v, ids, messageRestarting, t.confirmed)
	}
	if _, err := t.updateEach(ctx, state.KindNode, j.restarting, await); err != nil {
		return err
	}
	tolerate := func(v *state.View, ids []string) []state.Change {
		return planUnreachable(v, ids, messageAwaited, t.confirmed)
	}
	if _, err := t.updateEach(ctx, state.KindNode, j.awaited, tolerate); err != nil {
		return err
	}
	declare := func(v *state.View, ids []string) []state.Change { return planDown(v, ids, now, t.confirmed) }
	down, err := t.updateEach(ctx, state.KindNode, slices.Concat(j.down, j.absent), declare)
	if err != nil {
		return err
	}
	for _, id := range down {
		t.d.cfg.Log.Warn("node down", "node", id)
		t.d.metrics.downs.Inc()
	}
	j.down = slices.DeleteFunc(j.down, func(id string) bool { return !slices.Contains(down, id) })
	if len(j.down) > 0 {
		t.ledger.declared(t.d.cfg.Store.View(), j.down, now)
	}
	return nil
}

// brake says when the storm brake is put on and released.
func (t *term) brake(j verdict) {
	braked := len(j.braked) > 0
	t.d.suspended.Store(braked)
	if braked == t.braked {
		return
	}
	t.braked = braked
	if !braked {
		t.d.metrics.brake.Set(0)
		t.d.cfg.Log.Info("rescheduling resumed")
		return
	}
	t.d.metrics.brake.Set(1)
	t.d.cfg.Log.Error("too many nodes became unreachable within a minute; rescheduling is suspended until they return or are removed or drained",
		"silent", len(j.braked), "vanished", j.lost, "nodes", j.nodes)
}

// giveUpRemoved orphans the tasks of nodes that have been removed.
func (t *term) giveUpRemoved(ctx context.Context, now time.Time) error {
	v := t.d.cfg.Store.View()
	events, ok := v.Since(t.index)
	if t.index == 0 || !ok {
		if err := t.untilDone(ctx, func(v *state.View) []state.Change { return planRemoved(v, v.Tasks(), now, maxChanges) }); err != nil {
			return err
		}
	}
	for _, e := range events {
		if e.New != nil || e.Old.Kind() != state.KindNode {
			continue
		}
		nodeID := e.Old.Key()
		err := t.untilDone(ctx, func(v *state.View) []state.Change { return planRemoved(v, v.TasksOfNode(nodeID), now, maxChanges) })
		if err != nil {
			return err
		}
	}
	t.index = v.Index()
	return nil
}

// giveUpDown orphans the tasks of nodes that have been down for long.
func (t *term) giveUpDown(ctx context.Context, now time.Time) error {
	if now.Before(t.orphansDue) {
		return nil
	}
	t.orphansDue = now.Add(orphansEvery)
	return t.untilDone(ctx, func(v *state.View) []state.Change { return planOrphans(v, now, maxChanges) })
}

// untilDone repeats a plan until it has nothing more to change.
func (t *term) untilDone(ctx context.Context, plan func(*state.View) []state.Change) error {
	for {
		planned := 0
		err := t.update(ctx, func(v *state.View) []state.Change {
			changes := plan(v)
			planned = len(changes)
			return changes
		})
		if err != nil || planned < maxChanges {
			return err
		}
	}
}

func (t *term) update(ctx context.Context, plan func(*state.View) []state.Change) error {
	return t.d.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return plan(v), nil })
}

// updateEach applies plan to batches of objects and returns those that it succeeded for.
func (t *term) updateEach(ctx context.Context, kind state.Kind, ids []string, plan func(*state.View, []string) []state.Change) (done []string, err error) {
	object := func(id string) controller.Object { return controller.Object{Kind: kind, ID: id} }
	err = controller.Batch(ctx, ids, object, func(batch []string) (int, error) {
		batch = batch[:min(len(batch), maxChanges)]
		if err := t.update(ctx, func(v *state.View) []state.Change { return plan(v, batch) }); err != nil {
			return 0, err
		}
		done = append(done, batch...)
		return len(batch), nil
	})
	return done, err
}
