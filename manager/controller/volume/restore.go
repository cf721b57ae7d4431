package volume

import (
	"reflect"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/controller/volume/disk"
	"shoal/manager/plan/control"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanRestore prepares the state of a backup, whose records of volumes may be outdated in any
// way. Every node has to report again, the trash time starts again, and tasks that had not
// started are replaced, so that they wait for the reports.
func PlanRestore(v *state.View, now time.Time) (changes []state.Change) {
	changes = disk.PlanRestore(v, now)
	for s := range v.AllNodeStorage() {
		next := *s
		next.Allocatable = nil
		changes = append(changes, state.Put(&next))
	}
	for p := range v.PersistentVolumes("") {
		if p.Phase != volumespec.Trashed || p.DeleteAt.IsZero() {
			continue
		}
		next := *p
		next.DeleteAt = binding.Expiry(p, now)
		if !p.Inactive || p.Location.Traits().Opaque || p.Location.Traits().Attachable { // no node can tell whether it was undeleted
			next.DeleteAt = time.Time{}
		}
		changes = append(changes, state.Put(&next))
	}
	for t := range v.Tasks() {
		if len(t.Volumes) > 0 && t.Status.State < taskstate.Running {
			next := *t
			next.Status.State, next.Status.Message, next.Status.At = taskstate.Orphaned, "the cluster was restored", now
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// lastReport reports whether an event of a NodeStorage has ended the wait after a restore.
func lastReport(v *state.View, e state.Event) bool {
	old, _ := e.Old.(*state.NodeStorage)
	return old != nil && len(old.Allocatable) == 0 && !v.AwaitsNodes()
}

// needsLabel reports whether a change of a volume lets its node store a new label.
func needsLabel(v *state.View, old, p *state.PersistentVolume) bool {
	same := old.Phase == p.Phase && old.Inactive == p.Inactive && old.Location.Identity == p.Location.Identity
	return !same || !reflect.DeepEqual(binding.Label(v, old), binding.Label(v, p))
}

// isNewer reports whether a location with this label may have changed after the backup that
// the cluster was restored from. The records have everything that happened in their own epoch.
func (s *survey) isNewer(v *state.View, label *volumerpc.Label) bool {
	if label == nil {
		return s.restored
	}
	return label.ClusterID == v.Cluster().ID && label.Epoch != v.Cluster().Era
}

// completesRestore reports whether a survey tells all that the cluster waits for from its node.
func (s *survey) completesRestore(v *state.View) bool {
	unsettled := func(p *state.PersistentVolume) bool {
		if changedSince(v, p) {
			return true // it is left to the next poll
		}
		// A task that the records lack may still be writing to shared storage.
		sharedUse := s.inventory.Locations[p.Location.ID].InUse && !p.Location.Driver.Local()
		return sharedUse && !usedOn(v, p, s.nodeID, func(state.TaskVolume) bool { return true })
	}
	return s.restored && !s.inventory.Partial && !slices.ContainsFunc(s.volumes, unsettled)
}

// addShared extends a survey to the shared storage that a node can have mounted, and returns that storage.
func (s *survey) addShared(v *state.View, n *state.Node) (storages []volumespec.Storage) {
	for _, class := range v.VolumeClasses() {
		if class.Driver.Local() || class.Traits().Opaque || binding.CanProvision(v, class, n, 0) != nil {
			continue
		}
		if !class.Traits().Attachable {
			storages = append(storages, class.Storage)
		}
		for p := range v.PersistentVolumes("") {
			if p.Class == class.Name && p.Location.ID != "" && !p.Location.Driver.Local() && !slices.Contains(s.volumes, p) {
				s.volumes = append(s.volumes, p)
			}
		}
	}
	return storages
}

// observeSetAside handles a live volume whose data is set aside. If the volume was only removed,
// it is activated again. Otherwise other data has replaced it, and no task may start on it.
func (s *survey) observeSetAside(v *state.View, p *state.PersistentVolume, label *volumerpc.Label) {
	p.SetPhase(volumespec.Ready, "")
	p.Inactive = true
	isLeftByContainer := label != nil && label.AnonymousPath != ""
	if s.isNewer(v, label) && !isRemoved(p, label) && !isLeftByContainer {
		binding.MarkLost(p, state.VolumeSetAside)
	}
}

// isRemoved reports whether the location with a label had the data of p when that was removed.
func isRemoved(p *state.PersistentVolume, label *volumerpc.Label) bool {
	return label != nil && label.Trashed && label.VolumeID == p.ID
}

// chooseOnlyCopy ends a competition in which only one copy has live data.
func chooseOnlyCopy(v *state.View, p *state.PersistentVolume, now time.Time) []state.Change {
	usable := slices.DeleteFunc(append(binding.Competitors(v, p), p), func(o *state.PersistentVolume) bool {
		return o.Phase == volumespec.Lost || o.Location.ID == ""
	})
	if len(usable) != 1 {
		return nil
	}
	changes, _ := control.PlanCopyChoice(v, usable[0], now) // refused until an operation has ended
	return changes
}
