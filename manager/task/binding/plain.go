package binding

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/raftstore/state"
)

// resolvePlain finds the data of a volume without a claim, which every node may have
// its own copy of.
func (r *Request) resolvePlain(m Mount) (need, *Conflict) {
	n := need{Mount: m, name: m.Source, soft: m.startsEmpty(r.view, nil)}
	own := r.view.VolumeOfSlot(n.name, r.Slot())
	if own != nil && !converge.IsJob(r.spec) {
		return r.usePlain(n, own)
	}
	if p := r.inherited(m); p != nil {
		return r.use(n, p)
	}
	copies := r.candidates(n.name)
	if len(copies) == 0 {
		copies = r.siblingCopies(m)
	}
	// A job, such as a backup, goes to the data of a service before its own.
	used := slices.DeleteFunc(slices.Clone(copies), func(p *state.PersistentVolume) bool { return !r.usedByService(p) })
	if own != nil && len(used) == 0 {
		return r.usePlain(n, own)
	}
	for _, p := range copies {
		if c := competing(r.view, p); c != nil && m.HostPath != "" {
			return n, c
		}
		if !p.Location.Driver.Local() || neverCreated(r.view, p) { // any node can have it
			return r.use(n, p)
		}
	}
	if len(copies) == 0 {
		return n, nil
	}
	return r.chooseCopy(n, copies, used)
}

// chooseCopy decides which of the local copies a slot without a binding may take. used are those of services.
func (r *Request) chooseCopy(n need, copies, used []*state.PersistentVolume) (need, *Conflict) {
	if len(used) == 0 {
		used = slices.DeleteFunc(slices.Clone(copies), func(p *state.PersistentVolume) bool { return len(boundServices(r.view, p)) == 0 })
	}
	if len(used) > 0 {
		copies = used
	} else {
		copies = r.ofSameReplica(copies)
	}
	switch {
	case n.soft:
		r.Prefer = cmp.Or(r.Prefer, copies[0].Location.NodeID)
		if copies[0].Phase != volumespec.Lost && !Away(r.view.Node(copies[0].Location.NodeID)) {
			return n, r.blocked(n, copies[0]) // the node is not lost, so the task waits for its turn
		}
	case len(copies) == 1:
		n.choices = copies
		return n, r.blocked(n, copies[0])
	case len(used) == 0 && n.HostPath == "" && !converge.IsJob(r.spec) && len(copies) > r.unboundSlots(n.name):
		return n, ambiguous(r.view, n.name, copies)
	default:
		n.choices = copies
	}
	return n, nil
}

// usedByService reports whether a service that is not a job uses p.
func (r *Request) usedByService(p *state.PersistentVolume) bool {
	return slices.ContainsFunc(boundServices(r.view, p), func(s *state.Service) bool { return !converge.IsJob(&s.Spec) })
}

// ofSameReplica narrows unused copies to the one that a replica with the task's number has
// used, if there is exactly one. The replicas of a renamed service then keep their data.
func (r *Request) ofSameReplica(copies []*state.PersistentVolume) []*state.PersistentVolume {
	replica := parseSlot(r.Slot()).replica
	same := slices.DeleteFunc(slices.Clone(copies), func(p *state.PersistentVolume) bool {
		return !slices.ContainsFunc(p.Slots, func(key string) bool { return parseSlot(key).replica == replica })
	})
	if len(same) != 1 {
		return copies
	}
	return same
}

func (r *Request) usePlain(n need, own *state.PersistentVolume) (need, *Conflict) {
	if !n.soft || !own.Location.Driver.Local() || own.Held {
		return r.use(n, own)
	}
	// Other slots may share this copy, so the slot leaves it instead of replacing it.
	if Away(r.view.Node(own.Location.NodeID)) {
		return n, nil
	}
	r.Prefer = cmp.Or(r.Prefer, own.Location.NodeID)
	_, c := r.use(n, own)
	return n, c
}

// candidates are the copies that a slot without a binding could take: those that its
// constraints allow and that belong to no other replica of the service.
func (r *Request) candidates(name string) []*state.PersistentVolume {
	return slices.DeleteFunc(Copies(r.view, name), func(p *state.PersistentVolume) bool {
		if p.Location.Driver.Local() {
			node := r.view.Node(p.Location.NodeID)
			if node == nil && r.task.NodeID != "" || node != nil && !r.eligible(node) {
				return true
			}
		}
		return slices.ContainsFunc(p.Slots, r.isSibling)
	})
}

// isSibling reports whether key is another slot of the service that is meant to run.
// An ordinal keeps its data also while it is scaled away.
func (r *Request) isSibling(key string) bool {
	s := parseSlot(key)
	if s.service != r.slot.service {
		return false
	}
	number, err := strconv.Atoi(s.replica)
	if err != nil {
		return r.spec.Mode.Global != nil
	}
	return r.hasIdentity() || wantsSlot(r.view, r.task.ServiceID, number)
}

// unboundSlots counts the replicas that still need a copy. If there are enough of them,
// no copy is left out, and it does not matter which replica gets which.
func (r *Request) unboundSlots(name string) int {
	count := r.replicas()
	for _, p := range Copies(r.view, name) {
		for _, key := range p.Slots {
			if r.isSibling(key) {
				count--
			}
		}
	}
	return count
}

// Excluded returns the existing volumes that a service will not use although it has no
// copy of its own, because its constraints exclude their nodes.
func Excluded(v *state.View, spec *swarm.ServiceSpec) (excluded []*state.PersistentVolume) {
	placement := spec.TaskTemplate.Placement
	if placement == nil {
		return nil
	}
	usable := func(p *state.PersistentVolume) bool {
		n := v.Node(p.Location.NodeID)
		own := slices.ContainsFunc(p.Slots, func(key string) bool { return parseSlot(key).service == spec.Name })
		return own || n == nil || !p.Location.Driver.Local() || meets(n, placement.Constraints)
	}
	for _, m := range Mounts(&spec.TaskTemplate) {
		copies := Copies(v, m.Source)
		if len(copies) > 0 && !m.Remote && v.VolumeClaim(m.Source) == nil && !slices.ContainsFunc(copies, usable) {
			excluded = append(excluded, copies[0])
		}
	}
	return excluded
}
