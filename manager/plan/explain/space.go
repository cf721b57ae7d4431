package explain

import (
	"fmt"
	"slices"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainSpace names the full file systems of a node, or of the volumes of a task or service.
// A program seldom says that it has failed for that reason.
func explainSpace(v *state.View, why *finding) {
	var fixes []string
	for _, p := range volumesOf(v, why) {
		ref := query.VolumeRef(v, p)
		switch full := query.FullFileSystem(v, p); {
		case full != "":
			why.Evidence = append(why.Evidence, "volume "+ref+": "+full)
			fixes = append(fixes, "free space on node "+query.HostnameOf(v, p.Location.NodeID)+`; "shoal volume snapshot ls" and `+
				`"shoal volume ls --orphans" list data that can be removed`)
		case p.Alert == fullPercent && p.Location.Traits().Preallocated:
			why.Evidence = append(why.Evidence, fmt.Sprintf("volume %s: its file system is over %d%% full", ref, p.Alert))
			fixes = append(fixes, fmt.Sprintf("shoal volume resize %s %dM", p.Name, 2*p.Location.Size>>20))
		}
	}
	if storage := v.NodeStorage(why.ID); storage != nil {
		for _, path := range storage.Full {
			why.Evidence = append(why.Evidence, query.FullPath(v, why.ID, path))
		}
	}
	if why.about != nil { // a task has failed, probably for this reason
		why.Fixes = append(slices.Compact(fixes), why.Fixes...)
	} else {
		why.Fixes = append(why.Fixes, slices.Compact(fixes)...)
	}
}

// fullPercent is the highest PersistentVolume.Alert.
const fullPercent = 95

// volumesOf returns the live volumes that the tasks of a finding have or had.
func volumesOf(v *state.View, why *finding) (volumes []*state.PersistentVolume) {
	tasks := slices.Collect(v.TasksOfService(why.ID))
	for _, t := range append(tasks, v.Task(why.ID), why.about) {
		if t == nil {
			continue
		}
		for _, tv := range t.Volumes {
			if p := v.PersistentVolume(tv.VolumeID); p != nil && p.Live() && !slices.Contains(volumes, p) {
				volumes = append(volumes, p)
			}
		}
	}
	return volumes
}
