package binding

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// Adopt binds the tasks of a service that were placed before the cluster tracked volumes.
// Each slot gets the copies on the node where it last ran. It returns about limit changes
// at most, and none once all tasks are bound.
func Adopt(v *state.View, serviceID string, limit int) (changes []state.Change, err error) {
	tasks := slices.DeleteFunc(slices.Collect(v.TasksOfService(serviceID)), func(t *state.Task) bool {
		placed := t.NodeID != "" && t.Status.State >= taskstate.Assigned
		return !placed || len(t.Volumes) > 0 || t.Status.State.Terminal() && !ran(t)
	})
	// The first task of a slot decides: the newest that has written anything.
	slices.SortStableFunc(tasks, func(a, b *state.Task) int {
		switch {
		case ran(a) == ran(b):
			return b.CreatedAt.Compare(a.CreatedAt)
		case ran(a):
			return -1
		}
		return 1
	})
	draft := state.NewDraft(v)
	for _, t := range tasks {
		if len(changes) >= limit {
			break
		}
		step := adoptTask(draft.View(), t)
		if err := draft.Add(step); err != nil {
			return nil, err
		}
		changes = append(changes, step...)
	}
	return changes, nil
}

func ran(t *state.Task) bool {
	return t.Status.State >= taskstate.Starting && t.Status.State != taskstate.Rejected &&
		(t.Status.ContainerID != "" || !t.Status.State.Terminal())
}

func adoptTask(v *state.View, t *state.Task) (changes []state.Change) {
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil {
		return nil
	}
	next, slot := *t, slotOf(&revision.Spec, t).String()
	for _, m := range trackedMounts(v, &revision.Spec, t) {
		own := v.VolumeOfSlot(m.Source, slot)
		if m.Cluster || own != nil && own.Location.NodeID != t.NodeID {
			continue
		}
		p := existingCopy(v, m, t)
		if own == nil && !converge.IsJob(&revision.Spec) {
			p = WithSlot(p, slot)
		}
		changes = append(changes, state.Put(p))
		next.Volumes = append(next.Volumes, state.TaskVolume{
			Source: m.Source, VolumeID: p.ID, LocationID: p.Location.ID, ReadOnly: m.ReadOnly, Exclusive: m.exclusive(nil),
		})
	}
	if len(changes) == 0 {
		return nil
	}
	return append(changes, state.Put(&next))
}

func existingCopy(v *state.View, m Mount, t *state.Task) *state.PersistentVolume {
	for p := range v.VolumesNamed(m.Source) {
		if p.Live() && p.Location.NodeID == t.NodeID {
			return p
		}
	}
	p := Discovered(v, t.ID, m.Source, t.NodeID)
	p.Location.External = m.HasOptions
	if !ran(t) {
		p.Phase = volumespec.Pending
	}
	return p
}

// Discovered returns the record of a plain volume that a node already has. Its IDs derive
// from seed, which must not have been used for this name before.
func Discovered(v *state.View, seed, name, nodeID string) *state.PersistentVolume {
	p := &state.PersistentVolume{ID: DeriveID(seed, name), Name: name, Phase: volumespec.Ready}
	p.Location = NewLocation(DeriveID(seed, name, "location"), name, nodeID, volumespec.Storage{Driver: volumespec.Docker}, 0)
	if n := v.Node(nodeID); n != nil {
		p.Hostname = n.Description.Hostname
	}
	return p
}
