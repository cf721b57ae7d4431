package volume

import (
	"reflect"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func allVolumes(v *state.View, dirty map[string]bool) {
	for p := range v.PersistentVolumes("") {
		dirty[p.ID] = true
	}
}

func touchedVolumes(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.PersistentVolume:
			dirty[o.ID] = true
		case *state.VolumeClaim:
			for p := range v.VolumesNamed(o.Spec.Name) {
				dirty[p.ID] = true
			}
		case *state.Task:
			for _, tv := range o.Volumes {
				dirty[tv.VolumeID] = true
			}
		case *state.Service:
			touchMounts(v, o, dirty)
		case *state.Stack, *state.Release:
			touchReclaimable(v, dirty)
		case *state.NodeStorage:
			if lastReport(v, e) {
				allVolumes(v, dirty)
			}
		case *state.Node:
			if e.New == nil {
				for p := range v.VolumesOfNode(o.ID) {
					dirty[p.ID] = true
				}
			}
		}
	}
}

func touchMounts(v *state.View, s *state.Service, dirty map[string]bool) {
	for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
		for p := range v.VolumesNamed(m.Source) {
			dirty[p.ID] = true
		}
	}
}

// plan returns the next step of a volume that needs no node, and when to look again.
func plan(v *state.View, id string, now time.Time) (changes []state.Change, due time.Time) {
	p := v.PersistentVolume(id)
	if p == nil {
		return nil, due
	}
	next := *p
	switch {
	case len(binding.Competitors(v, p)) > 0:
		if changes := chooseOnlyCopy(v, p, now); changes != nil {
			return changes, due
		}
		followTasks(v, &next, now)
	case v.AwaitsNodes():
		if p.Live() {
			followTasks(v, &next, now)
		}
	case p.Phase == volumespec.Deleting && p.Location.Driver.Local() && v.Node(p.Location.NodeID) == nil, isPlaceholder(v, p):
		return []state.Change{state.Delete(state.KindPersistentVolume, id)}, due
	case p.Phase == volumespec.Trashed && !p.DeleteAt.IsZero() && now.Before(p.DeleteAt):
		return nil, p.DeleteAt
	case p.Phase == volumespec.Trashed && !p.DeleteAt.IsZero():
		next.Phase = volumespec.Deleting
	case p.Live():
		if changes := reclaim(v, p, now); changes != nil {
			return changes, due
		}
		followTasks(v, &next, now)
	}
	return putIfChanged(p, &next), due
}

func putIfChanged(old, next *state.PersistentVolume) []state.Change {
	if reflect.DeepEqual(old, next) {
		return nil
	}
	return []state.Change{state.Put(next)}
}

// isPlaceholder reports whether a plain volume has neither data nor a purpose. While other
// copies exist, it keeps its slots from taking one of them, and so it does for a host directory, which is never deleted.
func isPlaceholder(v *state.View, p *state.PersistentVolume) bool {
	return p.Phase == volumespec.Pending && p.Location.ID == "" && !p.Claimed && p.Operation == "" && p.HostPath == "" && len(binding.Copies(v, p.Name)) == 1
}

func followTasks(v *state.View, p *state.PersistentVolume, now time.Time) {
	if p.Phase == volumespec.Pending && hadContainer(v, p) {
		p.Phase = volumespec.Ready
	}
	isShareable := !p.Location.Driver.Local() && !v.Disk(p.Location.ID).IsExclusive()
	if claim := v.ClaimOf(p); claim != nil && p.Phase == volumespec.Ready && isShareable {
		if a := claim.Spec.Access; a == volumespec.Many || a == volumespec.ReadOnly {
			p.Location.NodeID = ""
		}
	}
	if v.VolumeHasTasks(p) {
		p.IdleSince = time.Time{}
	} else if p.IdleSince.IsZero() {
		p.IdleSince = now.UTC().Round(0)
	}
}

func hadContainer(v *state.View, p *state.PersistentVolume) bool {
	for t := range v.TasksOfNode(p.Location.NodeID) {
		if t.Status.ContainerID != "" && slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.LocationID == p.Location.ID }) {
			return true
		}
	}
	return false
}
