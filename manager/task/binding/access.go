package binding

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/core/tasktemplate"
	"shoal/raftstore/state"
)

// blocked returns why the task cannot mount p now, or nil.
func (r *Request) blocked(n need, p *state.PersistentVolume) *Conflict {
	switch {
	case p.Held || p.Location.ID == "" && p.Phase != volumespec.Lost:
		return conflict(Busy, p, "volume %s is being moved or restored", p.Name)
	case r.view.FenceOf(p) != nil:
		return conflict(Fencing, p, "volume %s waits until node %s is fenced", p.Name, Hostname(r.view, p))
	case p.Phase == volumespec.Lost:
		return conflict(Lost, p, "volume %s is lost: %s", p.Name, p.Message)
	case p.Inactive && !Down(r.view.Node(p.Location.NodeID)), p.Inactive && !p.Location.Driver.Local():
		return conflict(Busy, p, "volume %s is being activated", p.Name)
	case p.Phase == volumespec.Pending && !p.Location.Driver.Local() && !n.attaches() && !Down(r.view.Node(p.Location.NodeID)):
		// One node creates it, so that a node without the shared mount fails instead of
		// starting on its own empty directory.
		return conflict(Busy, p, "volume %s is being created", p.Name)
	}
	for o := range r.view.TasksOfVolume(p.ID) {
		if c := r.excludes(n, p, o); c != nil {
			return c
		}
	}
	return nil
}

// excludes returns why the task cannot mount p while o has not ended, or nil.
func (r *Request) excludes(n need, p *state.PersistentVolume, o *state.Task) *Conflict {
	theirs := o.Volumes[slices.IndexFunc(o.Volumes, func(tv state.TaskVolume) bool { return tv.VolumeID == p.ID })]
	revision := r.view.Revision(o.ServiceID, o.Revision)
	// A down node is dealt with by the volume's node, which the task cannot leave.
	if o.ID == r.task.ID || revision == nil || theirs.LocationID != p.Location.ID || Down(r.view.Node(o.NodeID)) {
		return nil
	}
	other := slotOf(&revision.Spec, o)
	sameSlot := other == r.slot && !r.oneOff
	if sameSlot && o.ServiceID == r.task.ServiceID && o.SameIteration(r.task) && r.task.Desired == taskstate.Ready {
		return nil // the orchestrator starts a replacement only after o has ended
	}
	bothWrite := !n.ReadOnly && !theirs.ReadOnly
	if n.HostPath != "" && len(p.PrivateTo) == 0 {
		return nil
	}
	limited := n.access() == volumespec.SingleWriter || n.access() == volumespec.OneWriter && bothWrite
	// Services may share a copy, but one that is being removed may be this one under its old name.
	replaces := sameSlot || o.Desired > taskstate.Complete || r.view.Service(o.ServiceID) == nil
	switch {
	case !limited && (!replaces || !bothWrite || !n.exclusive(n.claim)):
		return nil
	case !limited && !sameSlot && shares(r.view, r.task, o, p):
		return nil
	case replaces:
		return conflict(Busy, p, "volume %s is in use until task %s has stopped", p.Name, other)
	}
	return conflict(InUse, p, "volume %s has access mode %s and is in use by task %s", p.Name, n.access(), other)
}

// neverCreated reports whether a new volume can still go to any node, because its node
// confirmed the end of all its tasks before it had created their containers.
func neverCreated(v *state.View, p *state.PersistentVolume) bool {
	if p.Phase != volumespec.Pending || p.Location.Traits().Attachable { // a disk is created before the container
		return false
	}
	confirmed := false
	for t := range v.TasksOfNode(p.Location.NodeID) {
		if !slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.LocationID == p.Location.ID }) {
			continue
		}
		if s := t.Status; s.ContainerID != "" || s.State != taskstate.Rejected && s.State != taskstate.Shutdown {
			return false
		}
		confirmed = true
	}
	return confirmed
}

// AttachedTo is part of the status of a pending task that could run on another node, once
// the current one has released shared storage.
const AttachedTo = " is attached to node "

// AwaitsRelease reports whether a task can be placed only after its predecessor has stopped.
func AwaitsRelease(t *state.Task) bool {
	return t.Status.State == taskstate.Pending && t.Status.Reason == taskstate.ReasonVolumeAttached
}

// Evicted reports whether a task must stop because of one of its volumes.
func Evicted(v *state.View, t *state.Task) bool {
	return lacksVolume(v, t) || slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool {
		p := v.PersistentVolume(tv.VolumeID)
		if p == nil {
			return false
		}
		claim := v.ClaimOf(p)
		drained := claim != nil && claim.Spec.Availability == volumespec.Drain
		return p.Held || p.Location.ID != tv.LocationID || drained || isDeniedDisk(v.Disk(tv.LocationID), t) || len(Competitors(v, p)) > 0
	})
}

// Services returns the existing services that use a volume or would return to it.
func Services(v *state.View, p *state.PersistentVolume) []*state.Service {
	services := boundServices(v, p)
	if len(services) > 0 || !p.Live() {
		return services
	}
	candidates := v.ServicesMounting(p.Name)
	if p.HostPath != "" {
		candidates = v.Services()
	}
	for s := range candidates {
		isMounted := p.HostPath == "" || !isGlobal(&s.Spec) && mayMount(&s.Spec, p)
		if isMounted && mayTake(v, s, p) {
			services = append(services, s)
		}
	}
	return distinct(services)
}

// mayTake reports whether a service that mounts the name of p would take it with its next task.
// A job has no tasks between runs, and a renamed service none that is bound until it is placed.
func mayTake(v *state.View, s *state.Service, p *state.PersistentVolume) bool {
	if converge.IsJob(&s.Spec) {
		return v.VolumeOfSlot(p.Name, slot{s.Spec.Name, jobReplica}.String()) == nil
	}
	if number, numbered := SlotNumber(p); numbered && p.Claimed {
		return !ScaledAway(v, s, int(number)) //nolint:gosec // the API bounds it
	}
	return slices.ContainsFunc(p.Slots, func(key string) bool {
		theirs := parseSlot(key)
		ours := slot{s.Spec.Name, theirs.replica}
		return v.ServiceByName(theirs.service) == nil && v.VolumeOfSlot(p.Name, ours.String()) == nil && !ScaledAway(v, s, ours.number())
	})
}

// ActiveSlots returns the slots of p whose services still mount it, or may when they are created again.
func ActiveSlots(v *state.View, p *state.PersistentVolume) []string {
	used := len(boundServices(v, p)) > 0
	return slices.DeleteFunc(slices.Clone(p.Slots), func(key string) bool {
		s := v.ServiceByName(parseSlot(key).service)
		return s != nil && !mayMount(&s.Spec, p) || s == nil && used
	})
}

// Owners returns the existing services that have a slot on p and mount it, also if that slot is scaled away.
func Owners(v *state.View, p *state.PersistentVolume) (services []*state.Service) {
	for _, key := range p.Slots {
		if s := v.ServiceByName(parseSlot(key).service); s != nil && mayMount(&s.Spec, p) {
			services = append(services, s)
		}
	}
	return distinct(services)
}

// boundServices returns the existing services that a claim, a slot or a task ties to a volume.
func boundServices(v *state.View, p *state.PersistentVolume) []*state.Service {
	if !p.Live() {
		return nil
	}
	var services []*state.Service
	if claim := v.ClaimOf(p); claim != nil && p.Replica == "" {
		services = slices.Collect(v.ServicesMounting(p.Name))
	}
	for _, key := range p.Slots {
		slot := parseSlot(key)
		if s := v.ServiceByName(slot.service); s != nil && mayMount(&s.Spec, p) && !ScaledAway(v, s, slot.number()) {
			services = append(services, s)
		}
	}
	for t := range v.TasksOfVolume(p.ID) {
		if s := v.Service(t.ServiceID); s != nil && t.Desired <= taskstate.Complete {
			services = append(services, s)
		}
	}
	return distinct(services)
}

// UsedBy reports whether a service has been bound to a volume and spec still mounts it.
// The service need not exist.
func UsedBy(p *state.PersistentVolume, spec *swarm.ServiceSpec) bool {
	return slices.ContainsFunc(p.Slots, func(key string) bool { return parseSlot(key).service == spec.Name }) && mayMount(spec, p)
}

// ClaimServices returns the existing services that mount a claim.
func ClaimServices(v *state.View, c *state.VolumeClaim) []*state.Service {
	services := slices.Collect(v.ServicesMounting(c.Spec.Name))
	for _, p := range v.VolumesOfClaim(c.Spec.Name) {
		services = append(services, Services(v, p)...)
	}
	return distinct(services)
}

func distinct(services []*state.Service) []*state.Service {
	slices.SortFunc(services, func(a, b *state.Service) int { return strings.Compare(a.Spec.Name, b.Spec.Name) })
	return slices.Compact(services)
}

// mayMount reports whether the tasks of a spec mount p if their slot is bound to it.
func mayMount(spec *swarm.ServiceSpec, p *state.PersistentVolume) bool {
	if p.HostPath != "" {
		return mountsName(spec, p.Name) || slices.ContainsFunc(Directories(&spec.TaskTemplate), func(m Mount) bool { return m.LeadsTo(p) })
	}
	if _, isMounted := anonymousMount(&spec.TaskTemplate, p); isMounted {
		return true
	}
	return mayMountName(spec, p.Name)
}

func mayMountName(spec *swarm.ServiceSpec, name string) bool {
	return slices.ContainsFunc(Mounts(&spec.TaskTemplate), func(m Mount) bool { return m.Source == name || !m.literal() })
}

// ScaledAway reports whether a service runs without a slot. One at zero is only stopped.
// A scale-down can keep a slot above the number of replicas.
func ScaledAway(v *state.View, s *state.Service, number int) bool {
	count := replicas(&s.Spec)
	return s.Spec.Mode.Replicated != nil && count > 0 && number > count && !wantsSlot(v, s.ID, number)
}

func wantsSlot(v *state.View, serviceID string, number int) bool {
	for t := range v.TasksOfSlot(serviceID, number) {
		isHeld := t.HoldsSlot && t.Desired < taskstate.Remove
		if t.Desired <= taskstate.Complete || isHeld {
			return true
		}
	}
	return false
}

// CommonWritable returns the mounts of existing that next would write to as well, although it does not declare them as shared.
func CommonWritable(v *state.View, existing, next *swarm.ServiceSpec) (common []Mount) {
	theirs := DataMounts(v, existing)
	for _, m := range DataMounts(v, next) {
		claim := v.VolumeClaim(m.Source)
		i := slices.IndexFunc(theirs, func(o Mount) bool { return o.Source == m.Source && !o.ReadOnly })
		isPerService := tasktemplate.RefersTo(m.Source, ".Service.Name", ".Service.ID")
		if i < 0 || m.ReadOnly || isPerService || !m.exclusive(claim) {
			continue
		}
		// Each node has its own copy of a plain volume, and constraints may keep next away from all of them.
		copies := Copies(v, m.Source)
		reachesCopy := slices.ContainsFunc(copies, func(p *state.PersistentVolume) bool { return allows(next, v.Node(p.Location.NodeID)) })
		if claim != nil || len(copies) == 0 || reachesCopy {
			common = append(common, theirs[i])
		}
	}
	return common
}

// Writes reports whether a task mounts the current location of p for writing.
func Writes(t *state.Task, p *state.PersistentVolume) bool {
	return slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.LocationID == p.Location.ID && !tv.ReadOnly })
}
