package state

import (
	"slices"
	"time"

	"shoal/api/volumespec"
)

// VolumeLease records that the volume's node has confirmed that it stops the volume's tasks
// unless the leader renews their lease. Renewals are not stored.
type VolumeLease struct {
	// The confirmation holds only for this copy of the data, and until the cluster is restored.
	LocationID string
	Epoch      uint64 `json:",omitempty"`
	// Duration is that of the longest lease that the node may have.
	Duration time.Duration
	// EndedAt is set once the tasks are known to have stopped, until the node renews the lease.
	EndedAt time.Time `json:",omitzero"`
	// RestartedAt is when the whole cluster restarted, until the node renews the lease.
	RestartedAt time.Time `json:",omitzero"`
	// NodeID is set for shared storage, whose location passes from node to node.
	NodeID string `json:",omitempty"`
}

// VolumeFence records that the node of a volume on shared storage is being fenced. It gets no lease meanwhile.
type VolumeFence struct {
	// The decision holds only for this node, and until the cluster is restored.
	NodeID string
	Epoch  uint64 `json:",omitempty"`
	// Index is that of the decision. An attempt that began earlier proves nothing, because the node may have had a lease since.
	Index uint64
}

// FenceOf returns the fence that must succeed before a task may use a volume, or nil. p may be nil.
func (v *View) FenceOf(p *PersistentVolume) *VolumeFence {
	if v.FailoverOf(p) == nil || p.Fence == nil || p.Fence.NodeID != p.Location.NodeID || p.Fence.Epoch != v.Cluster().Era {
		return nil
	}
	return p.Fence
}

// AwaitingFence returns the volumes for which a node is to be powered off.
func (v *View) AwaitingFence(nodeID string) (volumes []*PersistentVolume) {
	for p := range v.VolumesOfNode(nodeID) {
		if v.FenceOf(p) == nil {
			continue
		}
		if class, _ := v.VolumeClass(v.ClaimOf(p).Spec.Class); class.Fence != volumespec.FenceDetach {
			volumes = append(volumes, p)
		}
	}
	return volumes
}

// FailoverOf returns the failover settings of a volume, or nil. p may be nil.
func (v *View) FailoverOf(p *PersistentVolume) *volumespec.Failover {
	if p == nil || v.ClaimOf(p) == nil {
		return nil
	}
	return v.ClaimOf(p).Spec.Failover
}

// FailoverProblem returns why a volume cannot fail over although its claim asks for it, or "".
func (v *View) FailoverProblem(p *PersistentVolume) string {
	if v.FailoverOf(p) == nil {
		return ""
	}
	return p.FailoverProblem
}

// LeaseOf returns the confirmed lease of a volume with failover, or nil. p may be nil.
func (v *View) LeaseOf(p *PersistentVolume) *VolumeLease {
	if v.FailoverOf(p) == nil || p.Lease == nil || p.Lease.LocationID != p.Location.ID || p.Lease.Epoch != v.Cluster().Era {
		return nil
	}
	if p.Lease.NodeID != "" && p.Lease.NodeID != p.Location.NodeID {
		return nil
	}
	return p.Lease
}

// Fenced reports whether the lease of a volume has ended, so that no task runs on it.
func (v *View) Fenced(p *PersistentVolume) bool {
	lease := v.LeaseOf(p)
	return lease != nil && !lease.EndedAt.IsZero()
}

// HasLease reports whether a task has leases, and none of them has ended.
func (v *View) HasLease(t *Task) bool {
	leased := func(tv TaskVolume) bool { return v.LeaseOf(v.PersistentVolume(tv.VolumeID)) != nil }
	fenced := func(tv TaskVolume) bool { return v.Fenced(v.PersistentVolume(tv.VolumeID)) }
	return slices.ContainsFunc(t.Volumes, leased) && !slices.ContainsFunc(t.Volumes, fenced)
}
