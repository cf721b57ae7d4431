package volume

import (
	"context"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/noderpc"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/internal/tick"
	"shoal/manager/controller/volume/disk"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	pollTimeout = 30 * time.Second
	// refreshTimeout is the most that unresponsive nodes delay a request to the API.
	refreshTimeout = 2 * time.Second
)

// Run polls the nodes and has them act on volumes, until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	c.resetSamples(map[string]int64{})
	defer c.resetSamples(nil)
	ctx, cancel := context.WithCancel(ctx)
	polls := newWorkers(ctx, maxCalls, c.pollAgain)
	actions := newWorkers(ctx, maxCalls, c.actAgain)
	disks := newWorkers(ctx, maxDiskCalls, c.reconcileDisk)
	defer disks.wait()
	defer polls.wait()
	defer actions.wait()
	defer cancel()
	var seen *state.View
	for {
		changed := c.Store.Changed()
		v := c.Store.View()
		var events []state.Event
		complete := seen != nil
		if complete {
			events, complete = v.Since(seen.Index())
		}
		if !complete {
			wakeAll(v, polls, actions)
			disk.All(v, disks.wake)
		}
		for _, e := range events {
			c.wakeFor(v, e, polls, actions)
			wakeForDisks(v, e, polls, disks)
		}
		seen = v
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func wakeAll(v *state.View, polls, actions *workers) {
	for n := range v.Nodes() {
		if binding.Reachable(n) {
			polls.wake(n.ID)
		}
	}
	for p := range v.PersistentVolumes("") {
		if nextAction(p) != "" {
			actions.wake(p.ID)
		}
	}
	for s := range v.AllNodeStorage() {
		if v.Node(s.NodeID) == nil {
			polls.wake(s.NodeID)
		}
	}
}

func (c *Controller) wakeFor(v *state.View, e state.Event, polls, actions *workers) {
	switch o := e.Object().(type) {
	case *state.VolumeClass:
		wakeAll(v, polls, actions)
	case *state.NodeStorage:
		if lastReport(v, e) {
			wakeAll(v, polls, actions)
		}
		if n := v.Node(o.NodeID); e.Old == nil && n != nil {
			wakeNamesakes(v, n, polls)
		}
	case *state.Node:
		wakeForNode(v, e, o, polls, actions)
	case *state.Task:
		old, _ := e.Old.(*state.Task)
		if len(o.Volumes) > 0 && old != nil && old.Status.State != o.Status.State && o.Status.State >= taskstate.Starting {
			wakeNode(v, o.NodeID, polls, actions)
		}
	case *state.PersistentVolume:
		old, _ := e.Old.(*state.PersistentVolume)
		if e.New == nil {
			c.withSamples(func(used map[string]int64) { delete(used, o.ID) })
		}
		// Its own error message must not restart an action that is backing off.
		if e.New == nil || nextAction(old) != nextAction(o) || old == nil || old.Location.NodeID != o.Location.NodeID {
			actions.wake(o.ID)
			wakeActions(v, o.Name, actions)
		}
		if e.New != nil {
			wakeForLabel(v, old, o, polls)
		}
		// This change makes the poll for the end of the last task skip the volume, which would delay its release.
		hasBecomeIdle := old != nil && old.IdleSince.IsZero() && !o.IdleSince.IsZero()
		if hasBecomeIdle && !o.Location.Driver.Local() && o.Location.NodeID != "" {
			polls.wake(o.Location.NodeID)
		}
	}
}

func wakeForNode(v *state.View, e state.Event, n *state.Node, polls, actions *workers) {
	old, _ := e.Old.(*state.Node)
	isRemoved := e.New == nil
	hasReturned := binding.Reachable(n) && !binding.Reachable(old)
	if isRemoved || hasReturned {
		wakeNode(v, n.ID, polls, actions)
	}
	if isRemoved || n.Left {
		wakeNamesakes(v, n, polls)
	}
}

// wakeForLabel polls the nodes of a new or changed volume, so that they label and date their copies.
func wakeForLabel(v *state.View, old, p *state.PersistentVolume, polls *workers) {
	if old != nil && !needsLabel(v, old, p) {
		return
	}
	for _, o := range append(binding.Competitors(v, p), p) {
		polls.wake(o.Location.NodeID)
	}
}

func wakeNode(v *state.View, nodeID string, polls, actions *workers) {
	polls.wake(nodeID)
	for p := range v.VolumesOfNode(nodeID) {
		if nextAction(p) != "" {
			actions.wake(p.ID)
		}
	}
}

func wakeActions(v *state.View, name string, actions *workers) {
	for p := range v.VolumesNamed(name) {
		if nextAction(p) == activate {
			actions.wake(p.ID)
		}
	}
}

func (c *Controller) actAgain(ctx context.Context, id string) (time.Duration, error) {
	err := c.act(ctx, id)
	if err != nil && !errdefs.IsUnavailable(err) && ctx.Err() == nil {
		c.Log.Warn("volume action failed; retrying", "volume", id, "error", err)
	}
	return 0, err
}

func (c *Controller) pollAgain(ctx context.Context, nodeID string) (time.Duration, error) {
	v := c.Store.View()
	n := v.Node(nodeID)
	if n == nil && v.NodeStorage(nodeID) != nil {
		return 0, c.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			return append(disk.PlanNodeLoss(v, v.NodeStorage(nodeID)), state.Delete(state.KindNodeStorage, nodeID)), nil
		})
	}
	if !binding.Reachable(n) {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(noderpc.AsPoll(ctx), pollTimeout)
	defer cancel()
	err := c.poll(ctx, v, n)
	if err != nil {
		c.Log.Debug("volume inventory failed; retrying", "node", nodeID, "error", err)
	}
	if v.Awaits(nodeID) || awaitsDriver(v, nodeID, time.Now()) {
		return time.Second, err
	}
	return tick.Until(time.Now(), pollPeriod(v)), err
}

func (c *Controller) poll(ctx context.Context, v *state.View, n *state.Node) (err error) {
	s, request := newSurvey(v, n, id.New())
	if s.inventory, err = c.Agent(n.ID).Inventory(ctx, request); err != nil {
		return err
	}
	c.withSamples(func(used map[string]int64) {
		for _, p := range s.volumes {
			if seen := s.inventory.Locations[p.Location.ID]; seen.Used != nil {
				used[p.ID] = *seen.Used
			} else if p.Phase == volumespec.Trashed { // the node is measuring its final size
				delete(used, p.ID)
			}
		}
	})
	s.addDisks(v)
	if len(s.plan(c.Store.View())) > 0 {
		err = c.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return s.plan(v), nil })
	}
	if err == nil {
		c.noteDisks(ctx, s)
	}
	return err
}

// Refresh polls all nodes now unless every name is a claim or a volume that tasks are
// bound to, so that a volume created a moment ago with the docker CLI is found.
func (c *Controller) Refresh(ctx context.Context, names []string) {
	v, settled := c.Store.View(), true
	for _, name := range names {
		settled = settled && isBound(v, name)
	}
	if settled {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *state.Node) bool { return !binding.Reachable(n) })
	err := noderpc.Fanout[*state.Node]{Nodes: nodes}.Run(ctx, func(ctx context.Context, n *state.Node) error { return c.poll(ctx, v, n) })
	if err != nil {
		c.Log.Warn("continuing without the current volumes of some nodes", "error", err)
	}
}

func isBound(v *state.View, name string) bool {
	return slices.ContainsFunc(binding.Copies(v, name), v.VolumeHasTasks) || v.VolumeClaim(name) != nil
}
