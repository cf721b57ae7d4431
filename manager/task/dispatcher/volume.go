package dispatcher

import (
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// volumesOf returns what a worker needs to mount the volumes of a task.
func volumesOf(v *state.View, t *state.Task) (volumes []assignment.Volume) {
	if t.Status.State.Terminal() {
		return nil
	}
	for _, tv := range t.Volumes {
		out := assignment.Volume{Source: tv.Source, ReadOnly: tv.ReadOnly, Exclusive: tv.Exclusive}
		out.Overlaps = t.Overlaps
		out.Target = tv.Target
		out.Private = tv.Private
		out.ChecksReplicas = tv.ChecksReplicas
		p := v.PersistentVolume(tv.VolumeID)
		if p != nil {
			out.HostPath = p.HostPath
			out.Unchanged = p.Unchanged
		}
		if p == nil || !p.Live() || p.Location.ID != tv.LocationID {
			// The task is about to be replaced. It must not start on the new data, nor on
			// a volume that the engine would create, so it gets a location that is missing.
			out.Location = binding.NewLocation(t.ID, "replaced", t.NodeID, volumespec.Storage{Driver: volumespec.Directory}, 0)
			volumes = append(volumes, out)
			continue
		}
		out.Location, out.Create = p.Location, p.Phase == volumespec.Pending || recreatable(v, t, p)
		out.Leased = tv.Leased
		if tv.Exclusive {
			out.SharedWith = binding.SharedWith(v, t, p)
		}
		if p.Location.Traits().Attachable {
			out.TaskID = t.ID
		}
		label := binding.Label(v, p)
		label.Slots, out.Label = p.Slots[:min(len(p.Slots), 1)], &label
		out.Established = out.Create && established(v, p.Location)
		if claim := v.ClaimOf(p); claim != nil {
			access := claim.Spec.Access
			out.Owner, out.Sole = claim.Spec.Owner, access == volumespec.SingleWriter || access == volumespec.OneWriter && !tv.ReadOnly
		}
		volumes = append(volumes, out)
	}
	return volumes
}

// established reports whether the shared storage of a location has a volume with data.
func established(v *state.View, l volumespec.Location) bool {
	if !l.Traits().HostMounted {
		return false
	}
	for p := range v.PersistentVolumes("") {
		if o := p.Location; p.Phase == volumespec.Ready && o.Driver == l.Driver && o.Path == l.Path && !o.External {
			return true
		}
	}
	return false
}

// recreatable reports whether the engine's volume only points to a device that the mount
// names, so that nothing is lost when it is pruned.
func recreatable(v *state.View, t *state.Task, p *state.PersistentVolume) bool {
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil || !p.Location.Traits().Plain || !p.Location.External {
		return false
	}
	return slices.ContainsFunc(binding.Mounts(&r.Spec.TaskTemplate), func(m binding.Mount) bool { return m.HasOptions })
}

// withStorage is planStatuses, followed by the records of the data that the tasks report.
func withStorage(v *state.View, statuses []Status, now time.Time) ([]state.Change, error) {
	changes := planStatuses(v, statuses)
	reports := slices.DeleteFunc(slices.Clone(statuses), func(s Status) bool { return s.Status.Storage == nil || !accepts(v, v.Task(s.TaskID), s) })
	if len(reports) == 0 {
		return changes, nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	for _, s := range reports {
		records, err := safeguard.PlanStorage(draft, s.TaskID, s.Status.Storage, now)
		if err != nil {
			return nil, err
		}
		changes = append(changes, records...)
	}
	return changes, nil
}
