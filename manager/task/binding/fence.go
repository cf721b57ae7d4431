package binding

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// Fence returns how the node of a volume on shared storage is fenced for a failover, or "".
func Fence(v *state.View, p *state.PersistentVolume) volumespec.Fence {
	if v.FailoverOf(p) == nil || p.Location.Driver.Local() {
		return ""
	}
	class, _ := v.VolumeClass(v.ClaimOf(p).Spec.Class)
	return class.Fence
}

// Released returns a copy of a volume on shared storage that any node may reserve.
func Released(p *state.PersistentVolume) *state.PersistentVolume {
	next := *p
	next.Location.NodeID = ""
	next.Hostname = ""
	next.Lease = nil
	next.Fence = nil
	return &next
}

// EndTasksOnNode records that the tasks of a volume have stopped on its node, which cannot report that.
// That frees their stable identities.
func EndTasksOnNode(v *state.View, p *state.PersistentVolume, now time.Time) (changes []state.Change) {
	reason := "its node was declared off"
	if v.Fenced(p) {
		reason = assignment.MessageLeaseEnded
	}
	for t := range v.TasksOfVolume(p.ID) {
		if t.NodeID == p.Location.NodeID {
			next := *t
			next.Status = taskstate.Status{State: taskstate.Shutdown, At: now, Message: "shutdown", Err: reason, ContainerID: t.Status.ContainerID}
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// FailoverServices returns the services that must be able to start after a failover.
// A job that cannot start must not keep the other services down.
func FailoverServices(v *state.View, p *state.PersistentVolume) []*state.Service {
	services := Services(v, p)
	isJob := func(s *state.Service) bool { return converge.IsJob(&s.Spec) }
	if lasting := slices.DeleteFunc(slices.Clone(services), isJob); len(lasting) > 0 {
		return lasting
	}
	return services
}

// Spare is a node that is kept able to run a service after the loss of a volume's node. Node is nil if there is none.
type Spare struct {
	Service *state.Service
	Node    *state.Node
}

// Spares returns one for each service of a volume with a fence, and for that of the fence.
func Spares(v *state.View, p *state.PersistentVolume) (spares []Spare) {
	fence := Fence(v, p)
	if fence == "" || p.Location.NodeID == "" {
		return nil
	}
	canReach := func(n *state.Node) bool {
		lacksRoom := func(t *state.Task) bool { return !DisksFit(v, t, n) }
		return CanReach(v, p, n) == nil && !slices.ContainsFunc(slices.Collect(v.TasksOfVolume(p.ID)), lacksRoom)
	}
	for _, s := range FailoverServices(v, p) {
		spares = append(spares, Spare{s, spareNode(v, p, s, canReach)})
	}
	fencer := v.ServiceByName(fence.Service())
	if fence == volumespec.FenceDetach {
		fencer = v.CSIService(p.Location.Plugin, runspec.CSIController)
	}
	if fencer != nil {
		spares = append(spares, Spare{fencer, spareNode(v, p, fencer, HasAgent)})
	}
	return spares
}

func spareNode(v *state.View, p *state.PersistentVolume, s *state.Service, fits func(*state.Node) bool) *state.Node {
	for n := range v.Nodes() {
		isActive := n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
		isFree := n.ID != p.Location.NodeID && len(v.AwaitingFence(n.ID)) == 0
		if isActive && isFree && allows(&s.Spec, n) && fits(n) {
			return n
		}
	}
	return nil
}
