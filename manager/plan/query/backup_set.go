package query

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/internal/id"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// BackupSet returns p, followed by the volumes that a backup captures with it.
func BackupSet(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	return slices.DeleteFunc(TaskVolumes(v, p), func(m *state.PersistentVolume) bool {
		hasData := m.Phase == volumespec.Ready && !m.Inactive && len(binding.Competitors(v, m)) == 0
		return m != p && !hasData
	})
}

// TaskVolumes returns p, followed by the volumes that are written together with it, directly or through
// each other. Their data is consistent only if it shows one instant.
func TaskVolumes(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	members := []*state.PersistentVolume{p}
	if p.Location.NodeID == "" || IsLeftOutOfBackups(v, p) {
		return members
	}
	for i := 0; i < len(members); i++ {
		for other := range v.VolumesOfNode(p.Location.NodeID) {
			isReplaceable := !other.Location.External || other.Location.Traits().Attachable || other.HostPath != ""
			isRestorable := other.Live() && !other.Location.Traits().Opaque && isReplaceable
			if isRestorable && !slices.Contains(members, other) && writtenTogether(v, members[i], other) && !IsLeftOutOfBackups(v, other) {
				members = append(members, other)
			}
		}
	}
	return members
}

// writtenTogether ignores jobs: the dumps that one writes must outlast a restore of their database.
func writtenTogether(v *state.View, a, b *state.PersistentVolume) bool {
	for t := range v.TasksOfVolume(a.ID) {
		if IsLongRunning(v.Service(t.ServiceID)) && binding.Writes(t, a) && binding.Writes(t, b) {
			return true
		}
	}
	if !slices.ContainsFunc(a.Slots, func(slot string) bool { return slices.Contains(b.Slots, slot) }) {
		return false
	}
	slotsOfB := binding.ActiveSlots(v, b)
	return slices.ContainsFunc(binding.ActiveSlots(v, a), func(slot string) bool {
		s := v.ServiceByName(slot[:strings.LastIndexByte(slot, '.')])
		mayWrite := s == nil || IsLongRunning(s) && !OnlyReads(s, a) && !OnlyReads(s, b)
		return mayWrite && slices.Contains(slotsOfB, slot)
	})
}

// IsLongRunning reports whether s, which may be nil, is neither a job nor a one-off service.
func IsLongRunning(s *state.Service) bool {
	return s != nil && s.OneOff == nil && !IsJob(s.Spec.Mode)
}

// OnlyReads reports whether a service mounts a volume read-only.
func OnlyReads(s *state.Service, p *state.PersistentVolume) bool {
	task := &s.Spec.TaskTemplate
	mounts := slices.DeleteFunc(append(binding.Mounts(task), binding.Directories(task)...), func(m binding.Mount) bool { return !m.LeadsTo(p) })
	return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(m binding.Mount) bool { return !m.ReadOnly })
}

// IsLeftOutOfBackups reports whether a user has turned off the backups of a volume, in its claim or with volumespec.LabelBackup.
func IsLeftOutOfBackups(v *state.View, p *state.PersistentVolume) bool {
	claim := Deref(v.ClaimOf(p)).Spec
	if claim.Backup.IsOff() || volumespec.TurnsBackupsOff(claim.Labels) {
		return true
	}
	return IsLeftOutByServices(v, p)
}

// IsLeftOutByServices reports whether the services of a volume, or else its last ones, give it volumespec.LabelBackup.
func IsLeftOutByServices(v *state.View, p *state.PersistentVolume) bool {
	services := append(binding.Services(v, p), binding.Owners(v, p)...)
	if p.Location.ID == "" {
		services = slices.AppendSeq(services, v.ServicesMounting(p.Name))
	}
	if len(services) == 0 {
		return p.LeftOut
	}
	isLabeled := p.HostPath != "" || p.Target != "" // a container's label stands in only for a volume without a name
	for _, s := range services {
		c := Deref(s.Spec.TaskTemplate.ContainerSpec)
		if mountTurnsBackupsOff(&c, p.Name, p.Target) {
			return true
		}
		isLabeled = isLabeled && volumespec.TurnsBackupsOff(c.Labels)
	}
	return isLabeled
}

// mountTurnsBackupsOff examines the mounts of a volume's name, and the anonymous one at a target.
func mountTurnsBackupsOff(c *swarm.ContainerSpec, name, target string) bool {
	return slices.ContainsFunc(c.Mounts, func(m mount.Mount) bool {
		isOfVolume := m.Source == name || m.Source == "" && path.Clean(m.Target) == target
		return isOfVolume && volumespec.TurnsBackupsOff(Deref(m.VolumeOptions).Labels)
	})
}

// BackupName identifies a volume in a repository, independently of the cluster. The copies
// of a plain volume are told apart by their slot or, if that is not enough, by their node. The node
// also marks a name that only looks like that of a replica.
func BackupName(v *state.View, p *state.PersistentVolume) string {
	if p.Replica != "" {
		return p.Name + "." + p.Replica
	}
	if _, _, ok := CutReplica(p.Name); ok {
		return p.Name + "@" + p.Hostname
	}
	replica, name := binding.ReplicaOf(p), p.Name
	for other := range v.VolumesNamed(p.Name) {
		switch {
		case other.ID == p.ID || !other.Live() || p.Claimed:
		case replica == "" || replica == binding.ReplicaOf(other): // each service has a replica with that number
			return p.Name + "@" + p.Hostname
		default:
			name = p.Name + "." + replica
		}
	}
	return name
}

// CutReplica splits NAME.REPLICA, and reports whether the end is a slot number or a node ID.
func CutReplica(ref string) (name, replica string, ok bool) {
	replica = strings.TrimPrefix(path.Ext(ref), ".")
	slot, err := strconv.Atoi(replica)
	return strings.TrimSuffix(ref, "."+replica), replica, err == nil && slot >= 0 && strconv.Itoa(slot) == replica || id.Valid(replica)
}
