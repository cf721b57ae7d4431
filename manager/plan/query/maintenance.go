package query

import (
	"cmp"
	"fmt"
	"slices"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// Maintenance reports what it would cost to take a node down now.
func Maintenance(v *state.View, n *state.Node, peers []Peer) api.Maintenance {
	peer := PeerOf(peers, n.ID)
	out := api.Maintenance{
		Restore: n.Maintenance, Volumes: movableVolumes(v, n),
		Ready: n.Connected() && (peer == nil || peer.Answers()),
	}
	others := 0
	for _, p := range peers {
		if p.Standby {
			continue
		}
		out.Voters++
		if p.NodeID != n.ID && p.Answers() && !Deref(v.Node(p.NodeID)).Restarting {
			others++
		}
	}
	out.LosesQuorum = peer != nil && !peer.Standby && others <= out.Voters/2

	staying := map[string][]*state.Task{} // by service name
	for t := range v.TasksOfNode(n.ID) {
		switch s := v.Service(t.ServiceID); {
		case t.Status.State.Terminal() || t.Status.State < taskstate.Assigned:
		case s != nil && stays(v, t):
			staying[s.Spec.Name] = append(staying[s.Spec.Name], t)
			out.Staying = append(out.Staying, api.StayingTask{
				ID: t.ID, Service: s.Spec.Name, Running: t.Status.State == taskstate.Running, Volumes: disruption.LocalVolumes(v, t),
			})
		default:
			out.Leaving++
		}
	}
	for i, t := range out.Staying {
		out.Staying[i].Budget = blockingBudget(v, staying[t.Service])
	}
	return out
}

// stays reports whether t cannot leave its node, or is the CSI driver of such a task.
func stays(v *state.View, t *state.Task) bool {
	cannotLeave := func(t *state.Task) bool { return disruption.Pinned(v, t) || irreplaceable(v, t) }
	isInUse := func(d *state.Disk) bool {
		return slices.ContainsFunc(disruption.DiskUsers(v, d, t.NodeID), cannotLeave)
	}
	return cannotLeave(t) || slices.ContainsFunc(disruption.DisksServed(v, v.Service(t.ServiceID), t.NodeID), isInUse)
}

// irreplaceable reports whether t keeps serving because the scheduler has found no node for its replacement.
func irreplaceable(v *state.View, t *state.Task) bool {
	if !disruption.Available(v, t) || t.Slot == 0 {
		return false
	}
	for next := range v.TasksOfService(t.ServiceID) {
		if next.Slot == t.Slot && next.Desired <= taskstate.Complete && next.Status.State == taskstate.Pending && next.Status.Err != "" {
			return true
		}
	}
	return false
}

func movableVolumes(v *state.View, n *state.Node) (list []api.MovableVolume) {
	global := func(s *state.Service) bool { return s.Spec.Mode.Global != nil || s.Spec.Mode.GlobalJob != nil }
	for p := range v.VolumesOfNode(n.ID) {
		if !p.Live() || p.Phase == volumespec.Lost || !p.Location.Driver.Local() {
			continue
		}
		services, failover := binding.Services(v, p), Deref(v.ClaimOf(p)).Spec.Failover != nil
		if failover || len(services) > 0 && !slices.ContainsFunc(services, global) {
			refreshing, refreshError := finalRefresh(v, p)
			list = append(list, api.MovableVolume{
				ID: p.ID, Ref: VolumeRef(v, p), Failover: failover, StartsEmpty: binding.StartsEmpty(v, p), Operation: p.Operation,
				Budget: blockingBudget(v, slices.Collect(v.TasksOfVolume(p.ID))), Refreshing: refreshing, RefreshError: refreshError,
			})
		}
	}
	return list
}

// finalRefresh reports on the refresh of an existing standby copy that follows a drain.
func finalRefresh(v *state.View, p *state.PersistentVolume) (isPending bool, failure string) {
	hasCopy := slices.ContainsFunc(slices.Collect(v.VolumeSnapshots(p.ID)), func(s *state.VolumeSnapshot) bool { return s.Standby })
	if !hasCopy || !binding.NeedsFinalRefresh(v, p) {
		return false, ""
	}
	if v.NodeGone(p.Location.NodeID) {
		return false, "its node is down"
	}
	failure = cmp.Or(VolumeObstacle(v, p), Deref(binding.FailedFinalRefresh(v, p)).Error)
	return failure == "", failure
}

func blockingBudget(v *state.View, tasks []*state.Task) string {
	s, status := disruption.Blocking(v, tasks)
	if s == nil {
		return ""
	}
	return fmt.Sprintf("the disruption budget of service %s (%v)", s.Spec.Name, status)
}
