package query

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/core/datapath"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Uncovered is data that no schedule backs up, although no user has turned its backups off.
type Uncovered struct {
	// Name is the reference of a volume, or the source of a mount.
	Name string
	// Owner is the volume, or the service whose mount has none.
	Owner state.Object
}

// UncoveredData returns all such data.
func UncoveredData(v *state.View) (all []Uncovered) {
	for p := range v.PersistentVolumes("") {
		if p.Phase != volumespec.Ready || !holdsUserData(p) || IsGone(v, p) {
			continue
		}
		if _, isScheduled := VolumeBackups(v, p); !isScheduled && !IsLeftOutOfBackups(v, p) {
			all = append(all, Uncovered{Name: VolumeRef(v, p), Owner: p})
		}
	}
	for s := range v.Services() {
		for _, source := range slices.Compact(slices.Sorted(slices.Values(untrackedData(v, s)))) {
			all = append(all, Uncovered{Name: source, Owner: s})
		}
	}
	return all
}

// AcceptsNoBackup reports whether a user has accepted that a stack, which may be "", has data without a backup.
func AcceptsNoBackup(v *state.View, stack string) bool {
	accepted := Deref(v.Cluster()).AcceptNoBackup
	return slices.Contains(accepted, stack) || slices.Contains(accepted, volumespec.AllStacks)
}

// untrackedData returns the sources of the writable mounts that never get a volume record: remote volumes
// of the engine, single files, directories below /etc or on network file systems, and those of a global service.
func untrackedData(v *state.View, s *state.Service) (sources []string) {
	task := &s.Spec.TaskTemplate
	if s.OneOff != nil || task.ContainerSpec == nil {
		return nil
	}
	for _, m := range binding.Mounts(task) {
		if m.Remote && !m.ReadOnly && v.VolumeClaim(m.Source) == nil && !mountTurnsBackupsOff(task.ContainerSpec, m.Source, "") {
			sources = append(sources, m.Source)
		}
	}
	if volumespec.TurnsBackupsOff(task.ContainerSpec.Labels) {
		return sources
	}
	for _, m := range task.ContainerSpec.Mounts {
		source := datapath.HostData(m)
		if source == "" || m.ReadOnly || binding.HasVolume(v, binding.DirectoryName(source)) {
			continue
		}
		isOnEachNode := s.Spec.Mode.Global != nil && datapath.HostDirectory(m) != ""
		if isOnEachNode || hasUsedBind(v, s, source) {
			sources = append(sources, source)
		}
	}
	return sources
}

func hasUsedBind(v *state.View, s *state.Service, hostPath string) bool {
	for t := range v.TasksOfService(s.ID) {
		if slices.Contains(t.UsedBinds, hostPath) {
			return true
		}
	}
	return false
}
