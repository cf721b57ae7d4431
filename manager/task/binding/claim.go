package binding

import (
	"cmp"
	"slices"
	"strconv"

	"shoal/api/schedspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// resolveClaim finds the volume of a claim: its own, an existing one with its name, the
// smallest pre-registered one that is large enough, or else a new one.
func (r *Request) resolveClaim(m Mount, claim *state.VolumeClaim) (need, *Conflict) {
	name := claim.Spec.Name
	n := need{Mount: m, name: name, claim: claim, soft: m.startsEmpty(r.view, claim)}
	n.ReadOnly = m.ReadOnly || claim.Spec.Access == volumespec.ReadOnly
	if claim.Spec.Per == volumespec.PerReplica {
		n.replica, n.ordinal = r.slot.replica, r.numberedFromZero(name)
		if n.ordinal {
			n.replica = strconv.Itoa(r.task.Slot - 1)
		}
	}
	if a := claim.Spec.Availability; a == volumespec.Pause || a == volumespec.Drain {
		return n, &Conflict{Cause: Paused, Claim: name, Message: "volume " + name + " has availability " + a}
	}
	for _, p := range r.view.VolumesOfClaim(name) {
		if p.Replica == n.replica {
			return r.use(n, p)
		}
	}
	if own := r.view.VolumeOfSlot(name, r.Slot()); own != nil {
		return r.use(n, own)
	}
	if p := r.inherited(m); p != nil {
		return r.use(n, p)
	}
	switch copies := r.adoptable(n); {
	case len(copies) == 1 || len(copies) > 1 && n.replica != "" && len(copies) <= r.replicas():
		return r.use(n, copies[0])
	case len(copies) > 1:
		return n, ambiguous(r.view, name, copies)
	}
	if p := r.smallestAvailable(claim); p != nil {
		return r.use(n, p)
	}
	r.Prefer = cmp.Or(r.Prefer, r.preferredNode(claim))
	n.volume, n.fresh = NewVolume(r.view, DeriveID(r.task.ID, name), claim, n.replica), true
	return n, nil
}

// adoptable are the unclaimed volumes that may hold the data of a need.
func (r *Request) adoptable(n need) []*state.PersistentVolume {
	if n.replica == "" {
		return Copies(r.view, n.name)
	}
	copies := r.candidates(n.name)
	if i := slices.IndexFunc(copies, func(p *state.PersistentVolume) bool { return p.Replica == n.replica }); i >= 0 {
		return copies[i : i+1]
	}
	return slices.DeleteFunc(copies, func(p *state.PersistentVolume) bool { return p.Replica != "" })
}

func (r *Request) smallestAvailable(claim *state.VolumeClaim) (best *state.PersistentVolume) {
	for p := range r.view.AvailableVolumes(claim.Spec.Class) {
		taken := slices.ContainsFunc(r.needs, func(n need) bool { return n.volume == p })
		if taken || p.Phase != volumespec.Ready || p.Location.Size < claim.Spec.Size {
			continue
		}
		if node := r.view.Node(p.Location.NodeID); p.Location.Driver.Local() && (Away(node) || !r.eligible(node) || !r.admitted(node) || r.pinnedElsewhere(node.ID)) {
			continue
		}
		if best == nil || p.Location.Size < best.Location.Size {
			best = p
		}
	}
	return best
}

// admitted reports whether the task's service allows a node.
func (r *Request) admitted(n *state.Node) bool {
	s := r.view.Service(r.task.ServiceID)
	return s == nil || Admits(s, n)
}

// Admits reports whether the constraints, node affinity and tolerations of a service allow a node.
func Admits(s *state.Service, n *state.Node) bool {
	_, tainted := s.Scheduling.Untolerated(n.Taints, schedspec.NoSchedule, schedspec.NoExecute)
	return !tainted && allows(&s.Spec, n) && s.Scheduling.RequiredNodes().Match(n.Facts())
}

func (r *Request) pinnedElsewhere(nodeID string) bool {
	return slices.ContainsFunc(r.needs, func(n need) bool { return r.pins(n) && n.volume.Location.NodeID != nodeID })
}

// resolveGroup takes the claim of a group that the slot had before, or else a free one.
func (r *Request) resolveGroup(m Mount, group string) (need, *Conflict) {
	var free *need
	var blocked *Conflict
	for claim := range r.view.VolumeClaims() {
		if claim.Spec.Group != group {
			continue
		}
		n, c := r.resolveClaim(m, claim)
		switch {
		case r.view.VolumeOfSlot(claim.Spec.Name, r.Slot()) != nil:
			return n, c
		case c != nil:
			blocked = cmp.Or(blocked, c)
		case free == nil || len(n.volume.Slots) < len(free.volume.Slots):
			free = &n
		}
	}
	if free != nil {
		return *free, nil
	}
	return need{}, cmp.Or(blocked, conflict(NoClaim, nil, "volume group %s has no volumes", group))
}
