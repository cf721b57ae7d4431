package volume

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

type action string

const (
	setAside action = "set aside"
	activate action = "activate"
	grow     action = "resize"
	remove   action = "delete"
)

// nextAction returns what a node must do with a volume, or "".
func nextAction(p *state.PersistentVolume) action {
	switch {
	case p == nil || p.Location.ID == "" || p.Location.Traits().Attachable:
		return ""
	case !p.Live() && !p.Inactive:
		return setAside
	case p.Phase == volumespec.Deleting:
		return remove
	case p.Live() && p.Inactive && p.Phase != volumespec.Lost:
		return activate
	case p.Phase == volumespec.Ready && p.Growing:
		return grow
	}
	return ""
}

// actor returns the node that can act on a volume now, or "".
func actor(v *state.View, p *state.PersistentVolume) string {
	if binding.Reachable(v.Node(p.Location.NodeID)) {
		return p.Location.NodeID
	}
	if p.Location.Driver.Local() {
		return ""
	}
	class, _ := v.VolumeClass(p.Class)
	class.Storage = p.Location.Storage
	for n := range v.Nodes() {
		if binding.Reachable(n) && binding.CanProvision(v, class, n, 0) == nil {
			return n.ID
		}
	}
	return ""
}

// nameTaken reports whether the data that p replaces has yet to be set aside.
func nameTaken(v *state.View, p *state.PersistentVolume) bool {
	for o := range v.VolumesOfNode(p.Location.NodeID) {
		if !o.Live() && !o.Inactive && o.Location.EngineName == p.Location.EngineName {
			return true
		}
	}
	return false
}

// mustWait reports whether an action could still harm a task, or data that the records lack.
func mustWait(v *state.View, p *state.PersistentVolume, what action) bool {
	switch {
	case v.Awaits(p.Location.NodeID), v.AwaitsNodes() && (what == remove || !p.Location.Driver.Local()):
		return true
	case what == activate:
		return nameTaken(v, p)
	}
	return what != grow && hasLiveTasks(v, p)
}

// act has a node perform the next action of a volume, and records the outcome.
func (c *Controller) act(ctx context.Context, id string) error {
	v := c.Store.View()
	p := v.PersistentVolume(id)
	what := nextAction(p)
	if what == "" {
		return nil
	}
	nodeID := actor(v, p)
	if nodeID == "" || mustWait(v, p, what) {
		return errdefs.ErrUnavailable
	}
	agent, identity := c.Agent(nodeID), ""
	var failure error
	switch what {
	case setAside:
		failure = agent.SetAside(ctx, p.Location)
	case activate:
		identity, failure = agent.Activate(ctx, p.Location)
	case grow:
		failure = agent.Resize(ctx, p.Location)
	case remove:
		failure = agent.Delete(ctx, p.Location)
	}
	// Shared storage may be unavailable to this node for good, and the tasks wait elsewhere.
	unreachable := errdefs.IsUnavailable(failure) && what == activate && !p.Location.Driver.Local()
	if errdefs.IsUnavailable(failure) && !unreachable || ctx.Err() != nil {
		return failure
	}
	if unreachable {
		failure = fmt.Errorf("node %s: %w", v.Node(nodeID).Description.Hostname, failure)
	}
	err := c.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planOutcome(v, p, what, identity, failure), nil })
	if err != nil || errdefs.IsNotFound(failure) {
		return err
	}
	return failure
}

// hasLiveTasks reports whether a task on a reachable node could still start on the data.
func hasLiveTasks(v *state.View, p *state.PersistentVolume) bool {
	for t := range v.TasksOfNode(p.Location.NodeID) {
		for _, tv := range t.Volumes {
			if tv.LocationID == p.Location.ID && !t.Status.State.Terminal() && !binding.Down(v.Node(t.NodeID)) {
				return true
			}
		}
	}
	return false
}

// planOutcome records what a node did to the location of was. The volume may have changed
// meanwhile: one that was undeleted while it was set aside is then activated again.
func planOutcome(v *state.View, was *state.PersistentVolume, what action, identity string, failure error) []state.Change {
	p := v.PersistentVolume(was.ID)
	if p == nil || p.Location.ID != was.Location.ID {
		return nil
	}
	next, missing := *p, errdefs.IsNotFound(failure)
	switch {
	case what == remove && failure == nil, missing && !p.Live():
		return []state.Change{state.Delete(state.KindPersistentVolume, p.ID)}
	case missing && p.Location.Driver.Local():
		binding.MarkLost(&next, state.VolumeMissing)
		next.Inactive = false
	case what == remove && errdefs.IsConflict(failure) && !p.Location.Traits().Opaque:
		next.SetPhase(volumespec.Trashed, "its node refused to delete live data")
		next.Inactive, next.DeleteAt = false, time.Time{}
	case failure != nil:
		next.SetPhase(p.Phase, "cannot "+string(what)+" the volume: "+failure.Error())
	case what == setAside:
		next.Inactive = true
	case what == activate:
		next.Inactive, next.Location.Identity = false, identity
	case what == grow:
		next.Growing = p.Location.Size != was.Location.Size
	}
	if failure == nil && p.Phase == volumespec.Ready {
		next.Message = ""
	}
	return putIfChanged(p, &next)
}
