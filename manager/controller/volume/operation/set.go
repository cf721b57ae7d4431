package operation

import (
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// backupSet returns p, followed by the volumes that a backup captures with it.
func backupSet(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	return slices.DeleteFunc(taskVolumes(v, p), func(m *state.PersistentVolume) bool {
		hasData := m.Phase == volumespec.Ready && !m.Inactive && len(binding.Competitors(v, m)) == 0
		return m != p && !hasData
	})
}

// taskVolumes returns p, followed by the volumes that are written together with it, directly or through
// each other. Their data is consistent only if it shows one instant.
func taskVolumes(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	members := []*state.PersistentVolume{p}
	if p.Location.NodeID == "" || isExcluded(v, p) {
		return members
	}
	for i := 0; i < len(members); i++ {
		for other := range v.VolumesOfNode(p.Location.NodeID) {
			isReplaceable := !other.Location.External || other.Location.Traits().Attachable || other.HostPath != ""
			isRestorable := other.Live() && !other.Location.Traits().Opaque && isReplaceable
			if isRestorable && !slices.Contains(members, other) && writtenTogether(v, members[i], other) && !isExcluded(v, other) {
				members = append(members, other)
			}
		}
	}
	return members
}

// writtenTogether ignores jobs: the dumps that one writes must outlast a restore of their database.
func writtenTogether(v *state.View, a, b *state.PersistentVolume) bool {
	for t := range v.TasksOfVolume(a.ID) {
		if isLongRunning(v.Service(t.ServiceID)) && binding.Writes(t, a) && binding.Writes(t, b) {
			return true
		}
	}
	if !overlap(a.Slots, b.Slots) {
		return false
	}
	slotsOfB := binding.ActiveSlots(v, b)
	return slices.ContainsFunc(binding.ActiveSlots(v, a), func(slot string) bool {
		s := v.ServiceByName(slot[:strings.LastIndexByte(slot, '.')])
		mayWrite := s == nil || isLongRunning(s) && !onlyReads(s, a) && !onlyReads(s, b)
		return mayWrite && slices.Contains(slotsOfB, slot)
	})
}

func isLongRunning(s *state.Service) bool {
	return s != nil && s.OneOff == nil && !query.IsJob(s.Spec.Mode)
}

func onlyReads(s *state.Service, p *state.PersistentVolume) bool {
	task := &s.Spec.TaskTemplate
	return slices.ContainsFunc(append(binding.Mounts(task), binding.Directories(task)...), func(m binding.Mount) bool { return m.Source == p.Name && m.ReadOnly })
}

// isExcluded reports whether a volume's claim, or one of its mounts, has turned volumespec.LabelBackup off.
func isExcluded(v *state.View, p *state.PersistentVolume) bool {
	isOff := func(labels map[string]string) bool {
		isOn, err := strconv.ParseBool(labels[volumespec.LabelBackup])
		return err == nil && !isOn
	}
	if isOff(query.Deref(v.ClaimOf(p)).Spec.Labels) {
		return true
	}
	for _, s := range users(v, p) {
		excludes := func(m mount.Mount) bool { return m.Source == p.Name && isOff(query.Deref(m.VolumeOptions).Labels) }
		if slices.ContainsFunc(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Mounts, excludes) {
			return true
		}
	}
	return false
}

// backupsWith is the rest of a backup's set.
type backupsWith struct{ others []volumespec.Backup }

// setID identifies a set by its instant, which is exact to the nanosecond. It is 0 for the backup of a single volume.
type setID int64

func setOf(b volumespec.Backup) setID {
	if b.SetSize <= 1 {
		return 0
	}
	return setID(b.TakenAt.UnixNano())
}

// setSizes counts the backups that a repository has of each set.
type setSizes map[setID]int

func (s setSizes) lacksPartOf(b volumespec.Backup) bool {
	return setOf(b) != 0 && s[setOf(b)] < b.SetSize
}

// found returns b with those of backups that were captured with it.
func found(b volumespec.Backup, backups []volumespec.Backup, nodeID string) Found {
	set := &backupsWith{}
	for _, other := range backups {
		if setOf(b) != 0 && setOf(other) == setOf(b) && other.Volume != b.Volume {
			set.others = append(set.others, other)
		}
	}
	return Found{Backup: b, NodeID: nodeID, set: set}
}

// others returns the rest of the backup's set.
func (f Found) others() []volumespec.Backup { return query.Deref(f.set).others }

// isBackupOf reports whether b has the name of p.
func isBackupOf(v *state.View, b volumespec.Backup, p *state.PersistentVolume) bool {
	withoutNode := func(name string) string {
		name, _, _ = strings.Cut(name, "@")
		return name
	}
	name := withoutNode(b.Volume)
	// The name of a plain volume has the replica only while there are several copies.
	return name == withoutNode(backupName(v, p)) || p.Replica == "" && slices.Contains([]string{p.Name, p.Name + "." + binding.ReplicaOf(p)}, name)
}

// memberFor returns the one among the volumes of a task that has the name of b, or nil.
func memberFor(v *state.View, members []*state.PersistentVolume, b volumespec.Backup) *state.PersistentVolume {
	if i := slices.IndexFunc(members, func(m *state.PersistentVolume) bool { return isBackupOf(v, b, m) }); i >= 0 {
		return members[i]
	}
	return nil
}

// leftOutWarning names the volumes that keep their data, although the restored ones are written together with them.
func leftOutWarning(v *state.View, op *state.VolumeOperation) string {
	if op.Type != typeRestore || op.Done || op.Step == stepStart || v.PersistentVolume(op.Parts[0].VolumeID) == nil {
		return ""
	}
	var refs []string
	for _, p := range taskVolumes(v, v.PersistentVolume(op.Parts[0].VolumeID)) {
		if !op.HasVolume(p.ID) {
			refs = append(refs, query.VolumeRef(v, p))
		}
	}
	if len(refs) == 0 {
		return ""
	}
	return "the tasks of " + op.Parts[0].Ref + " also write to " + strings.Join(refs, ", ") + ", whose data is not restored and may no longer match"
}
