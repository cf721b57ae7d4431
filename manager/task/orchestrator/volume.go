package orchestrator

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// stopMargin is how long after its grace period a task may take to be reported as stopped.
const stopMargin = 30 * time.Second

func (p *planner) specOf(revision uint64) *swarm.ServiceSpec {
	if r := p.view.Revision(p.svc.ID, revision); r != nil {
		return &r.Spec
	}
	return &p.svc.Spec
}

// exclusive reports whether tasks of a revision have a volume, an address or an identity that the
// tasks of a slot must not use at once.
func (p *planner) exclusive(revision uint64) bool {
	if r := p.view.Revision(p.svc.ID, revision); r != nil && r.Run != nil && (r.Run.Exclusive() != "" || r.Run.Identity != "") {
		return true
	}
	return binding.Exclusive(p.view, p.specOf(revision)) != ""
}

// updatesStartFirst reports whether the service asks for start-first, and its volumes allow it.
func (p *planner) updatesStartFirst() bool {
	return update.Config(p.svc).Order == swarm.UpdateOrderStartFirst && !p.exclusive(p.svc.Revision)
}

// awaitVolume waits, however long that takes, while another task of the slot may be writing to a volume of t.
func (p *planner) awaitVolume(s *slot, t *state.Task) Wait {
	return s.awaitTask(WaitVolume, t, func(o *state.Task) bool { return p.live(o) && p.exclusive(t.Revision) && !p.overlaps(o, t) })
}

// stopLimit is how long a replacement waits for t to stop.
func (p *planner) stopLimit(t *state.Task) time.Duration {
	return max(stopWait, p.view.DrainTime(t)+state.StopGracePeriod(p.specOf(t.Revision))+stopMargin)
}

// keepLowest sorts the slots of a service with volumes so that, among equally healthy ones, a
// scale-down keeps those that a later scale-up would create first. It reports whether it did.
func (p *planner) keepLowest(slots []*slot) bool {
	if !slices.ContainsFunc(binding.DataMounts(p.view, &p.svc.Spec), func(m binding.Mount) bool { return !m.ReadOnly && !m.Remote }) {
		return false
	}
	bySlot(slots)
	return true
}

// volumeUsers adds the services whose tasks a change to a volume or claim may evict.
func volumeUsers(v *state.View, e state.Event, ids map[string]bool) {
	var volumes []*state.PersistentVolume
	switch o := e.New.(type) {
	case *state.PersistentVolume:
		volumes = binding.Competitors(v, o)
		old, _ := e.Old.(*state.PersistentVolume)
		if old != nil && (old.Held != o.Held || old.Location.ID != o.Location.ID || old.Lease != nil) {
			volumes = append(volumes, o)
		}
	case *state.Disk:
		if p := v.VolumeOfDisk(o.LocationID); p != nil {
			volumes = append(volumes, p)
		}
	case *state.VolumeClaim:
		volumes = v.VolumesOfClaim(o.Spec.Name)
	}
	for _, volume := range volumes {
		for t := range v.TasksOfVolume(volume.ID) {
			ids[t.ServiceID] = true
		}
	}
}
