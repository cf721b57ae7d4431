package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// LeaderStore confirms that a majority still follows this leader, also if a plan changes nothing.
type LeaderStore interface {
	LinearizableUpdate(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error
}

// Renew grants the leases of the node that the request names. It notes the time within a plan,
// so a concurrent plan that ends a lease either sees the renewal or is undone by it.
func (f *Failover) Renew(ctx context.Context, store LeaderStore, request assignment.LeaseRequest) (assignment.LeaseGrant, error) {
	var grant assignment.LeaseGrant
	err := store.LinearizableUpdate(ctx, func(v *state.View) (changes []state.Change, _ error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.renewedAt[request.NodeID] = time.Now()
		grant, changes = planRenewal(v, request)
		return changes, nil
	})
	if err != nil {
		return assignment.LeaseGrant{}, err
	}
	return grant, nil
}

// silentSince returns the latest time at which a node can have sent a request that was granted.
func (f *Failover) silentSince(nodeID string, termStart time.Time) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := f.renewedAt[nodeID]; at.After(termStart) {
		return at
	}
	return termStart
}

// planRenewal returns a node's leases, and the changes that must be stored before it gets them.
func planRenewal(v *state.View, request assignment.LeaseRequest) (grant assignment.LeaseGrant, changes []state.Change) {
	grant.Leases = map[string]assignment.Lease{}
	for p := range v.VolumesOfNode(request.NodeID) {
		if v.FenceOf(p) != nil {
			continue
		}
		guarded, requested := request.Guarded[p.Location.ID]
		var confirmed *state.VolumeLease
		if settings := v.FailoverOf(p); settings != nil {
			lease := assignment.Lease{Duration: settings.After, Version: fmt.Sprint(v.Cluster().Era, ".", v.ClaimOf(p).Version.Index)}
			grant.Leases[p.Location.ID], confirmed = lease, confirm(v, p, lease, guarded)
		} else if requested && p.Live() {
			grant.Released = append(grant.Released, p.Location.ID)
			changes = append(changes, markLeased(v, p)...)
		}
		if !state.SameJSON(confirmed, p.Lease) {
			next := *p
			next.Lease = confirmed
			if confirmed != nil && v.LeaseOf(p) == nil {
				next.FailoverProblem = cmp.Or(p.FailoverProblem, errUnconfirmed.Error()) // until the controller has checked it
			}
			changes = append(changes, state.Put(&next))
		}
	}
	return grant, changes
}

// confirm returns what leaders may rely on once a node that enforces the version guarded may get lease.
// A longer duration counts at once, and a shorter one only when the node enforces it.
func confirm(v *state.View, p *state.PersistentVolume, lease assignment.Lease, guarded string) *state.VolumeLease {
	next := newLease(v, p, lease.Duration)
	old := v.LeaseOf(p)
	switch {
	case guarded == lease.Version:
	case guarded == "" || old == nil:
		return nil
	default:
		next.Duration = max(next.Duration, old.Duration)
	}
	return next
}

func newLease(v *state.View, p *state.PersistentVolume, duration time.Duration) *state.VolumeLease {
	lease := &state.VolumeLease{LocationID: p.Location.ID, Epoch: v.Cluster().Era, Duration: duration}
	if !p.Location.Driver.Local() {
		lease.NodeID = p.Location.NodeID
	}
	return lease
}

// markLeased tells the existing tasks of a volume that failover was turned on or off.
func markLeased(v *state.View, p *state.PersistentVolume) (changes []state.Change) {
	for t := range v.TasksOfVolume(p.ID) {
		next := *t
		next.Volumes = slices.Clone(t.Volumes)
		for i, tv := range t.Volumes {
			next.Volumes[i].Leased = v.FailoverOf(v.PersistentVolume(tv.VolumeID)) != nil
		}
		if !slices.Equal(next.Volumes, t.Volumes) {
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}
