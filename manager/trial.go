package manager

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/gitspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/controller/ca"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/confine"
	"shoal/raftstore/state"
)

// PlanTrial turns the state of a backup into that of a trial rebuild. Its root and its keys are new, so that no node
// of the living cluster accepts one of the trial. It keeps the cluster's ID, by which it finds the backups.
func PlanTrial(ctx context.Context, draft *state.Draft, now time.Time) error {
	if !draft.View().HasLevel(state.CloneLevel) {
		return apierr.Precondition(`a trial needs a backup of a finalized cluster: run "shoal cluster finalize" and "shoal backup" there`)
	}
	keys, err := ca.NewCluster(ctx, ca.Founding{}, now)
	if err != nil {
		return err
	}
	if err := operation.CancelAll(draft, now); err != nil {
		return err
	}
	v := draft.View()
	cluster := ca.WithKeysOf(v.Cluster(), keys)
	cluster.Routing.FloatingAddr = netip.Addr{} // on the same link, it would take the visitors
	services, leftOut := withoutUnconfined(v)
	cluster.TrialRebuild = &api.TrialRebuild{LeftOut: leftOut}
	changes := slices.Concat(services, withoutSharedStorage(v), []state.Change{state.Put(cluster)})
	for n := range v.Nodes() {
		changes = append(changes, state.Put(asLost(n, now)))
	}
	for d := range v.Destinations() {
		changes = append(changes, state.Delete(state.KindDestination, d.Key()))
	}
	for s := range v.GitSources() {
		changes = append(changes, state.Delete(state.KindGitSource, s.Key()))
	}
	return draft.Add(changes)
}

// asLost returns a node of the living cluster without what would let the trial contact it.
func asLost(n *state.Node, now time.Time) *state.Node {
	lost := *n
	lost.Status.State = swarm.NodeStateDown
	lost.DownSince = now
	lost.Left = true
	lost.Addr = ""
	lost.GossipAddr = ""
	lost.OtherAddrs = nil
	lost.TunnelKey = nil
	return &lost
}

// withoutUnconfined removes the services that could affect the outside, and the dependencies on them.
func withoutUnconfined(v *state.View) (changes []state.Change, leftOut []string) {
	var removed []string
	for s := range v.Services() {
		isAuxiliary := s.OneOff != nil || s.Spec.Labels[gitspec.Label] != ""
		reason := confine.TrialObstacle(v, &s.Spec, v.RunOf(s))
		if reason != "" && !isAuxiliary {
			leftOut = append(leftOut, "service "+s.Spec.Name+": not started, because it "+reason)
		}
		if reason != "" || isAuxiliary {
			removed = append(removed, s.Spec.Name)
			changes = append(changes, state.Delete(state.KindService, s.ID))
		}
	}
	isRemoved := func(d api.Dependency) bool { return slices.Contains(removed, d.Service) }
	for s := range v.Services() {
		if slices.ContainsFunc(s.DependsOn, isRemoved) && !slices.Contains(removed, s.Spec.Name) {
			next := *s
			next.DependsOn = slices.DeleteFunc(slices.Clone(s.DependsOn), isRemoved)
			changes = append(changes, state.Put(&next))
		}
	}
	slices.Sort(leftOut)
	return changes, leftOut
}

// withoutSharedStorage removes every record that leads to storage which the living cluster uses.
func withoutSharedStorage(v *state.View) (changes []state.Change) {
	isShared := func(l volumespec.Location) bool { return l.ID != "" && !l.Driver.Local() }
	hasSharedClass := func(name string) bool {
		class, _ := v.VolumeClass(name)
		return !class.Driver.Local()
	}
	isRemoved := func(p *state.PersistentVolume) bool {
		return p != nil && (isShared(p.Location) || v.ClaimOf(p) != nil && hasSharedClass(v.ClaimOf(p).Spec.Class))
	}
	for _, class := range v.VolumeClasses() {
		if !class.Driver.Local() {
			changes = append(changes, state.Delete(state.KindVolumeClass, class.Name))
		}
	}
	for claim := range v.VolumeClaims() {
		if hasSharedClass(claim.Spec.Class) {
			changes = append(changes, state.Delete(state.KindVolumeClaim, claim.Key()))
		}
	}
	for p := range v.PersistentVolumes("") {
		if isRemoved(p) {
			changes = append(changes, state.Delete(state.KindPersistentVolume, p.Key()))
		}
	}
	for s := range v.VolumeSnapshots("") {
		if isShared(s.Location) || isRemoved(v.PersistentVolume(s.VolumeID)) {
			changes = append(changes, state.Delete(state.KindVolumeSnapshot, s.Key()))
		}
	}
	for d := range v.Disks() {
		changes = append(changes, state.Delete(state.KindDisk, d.Key()))
	}
	return changes
}
