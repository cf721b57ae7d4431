package query

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// DefaultBackupLevel is the feature level from which a repository covers every volume.
const DefaultBackupLevel = 6

// DefaultRepository returns the name of the repository for the volumes that name none, or "".
// It is the oldest, so that adding another moves no backups.
func DefaultRepository(v *state.View) string {
	var oldest *state.BackupRepository
	for r := range v.Whole().BackupRepositories() {
		if oldest == nil || r.CreatedAt.Before(oldest.CreatedAt) {
			oldest = r
		}
	}
	return Deref(oldest).Spec.Name
}

// ScratchName returns the name of the temporary volume on which the task of a drill finds a restored backup.
func ScratchName(locationID string) string { return "verify-" + locationID }

// holdsUserData is false for a temporary volume, and for a registered directory that nothing has used yet.
func holdsUserData(p *state.PersistentVolume) bool {
	return p.Live() && !p.Available && p.Name != ScratchName(p.ID)
}

// IsGone reports whether the data of a volume is lost, or was on a node that has been removed.
func IsGone(v *state.View, p *state.PersistentVolume) bool {
	l := p.Location
	return p.Phase == volumespec.Lost || l.ID != "" && l.Driver.Local() && v.Node(l.NodeID) == nil
}

// ownBackupPolicy returns that of a volume's claim, or nil.
func ownBackupPolicy(v *state.View, p *state.PersistentVolume) *volumespec.BackupPolicy {
	if claim := v.ClaimOf(p); claim != nil && !claim.Spec.Backup.IsOff() {
		return claim.Spec.Backup
	}
	return nil
}

// backupPolicyOf returns the policy that is in effect for a volume, and whether it has the default schedule.
// It has no Schedule if the volume is not backed up.
func backupPolicyOf(v *state.View, p *state.PersistentVolume) (policy volumespec.BackupPolicy, isDefault bool) {
	own := ownBackupPolicy(v, p)
	policy = Deref(own)
	if !v.HasLevel(DefaultBackupLevel) {
		return policy, false
	}
	fallback := DefaultRepository(v)
	if own == nil {
		if fallback == "" || !holdsUserData(p) || !p.Location.IsCopyable() || IsLeftOutOfBackups(v, p) {
			return policy, false
		}
		policy = policyOfSet(v, p)
	}
	if policy.To = cmp.Or(policy.To, fallback); policy.To == "" {
		return volumespec.BackupPolicy{}, false
	}
	isDefault = policy.Schedule == ""
	policy.BackupSchedule = policy.WithDefaults(nightly(p.Location.NodeID))
	if isDefault && IsGone(v, p) { // another problem says so, if a service needs it
		policy.Schedule = ""
	}
	return policy, isDefault
}

// policyOfSet returns the repository and the schedule of another volume in the set of p, which one backup then serves.
func policyOfSet(v *state.View, p *state.PersistentVolume) volumespec.BackupPolicy {
	hasPolicy := func(m *state.PersistentVolume) bool { return ownBackupPolicy(v, m) != nil }
	if p.Location.NodeID == "" || !mayShareTask(v, p, hasPolicy) {
		return volumespec.BackupPolicy{}
	}
	members := TaskVolumes(v, p)
	i := slices.IndexFunc(members, hasPolicy)
	if i < 0 {
		return volumespec.BackupPolicy{}
	}
	other := ownBackupPolicy(v, members[i])
	return volumespec.BackupPolicy{To: other.To, BackupSchedule: other.BackupSchedule}
}

// mayShareTask is a quick test that spares most volumes the search for their set.
func mayShareTask(v *state.View, p *state.PersistentVolume, wanted func(*state.PersistentVolume) bool) bool {
	for other := range v.VolumesOfNode(p.Location.NodeID) {
		if wanted(other) {
			return true
		}
	}
	return false
}

// nightly returns a daily time between 01:00 and 05:00. It differs between nodes, and is the same for all volumes of a set.
func nightly(nodeID string) string {
	minutes := 60 + crc32.ChecksumIEEE([]byte(nodeID))%(4*60)
	return fmt.Sprintf("%d %d * * *", minutes%60, minutes/60)
}

// VolumesBackedUpTo returns a reference for each set of volumes that has data and a schedule in a repository, sorted.
func VolumesBackedUpTo(v *state.View, repository string) (refs []string) {
	isListed := map[string]bool{}
	for p := range v.PersistentVolumes("") {
		if isListed[p.ID] || p.Phase != volumespec.Ready || IsGone(v, p) || len(binding.Competitors(v, p)) > 0 {
			continue
		}
		if s, isScheduled := VolumeBackups(v, p); !isScheduled || s.Policy.To != repository {
			continue
		}
		refs = append(refs, VolumeRef(v, p))
		for _, member := range BackupSet(v, p) {
			isListed[member.ID] = true
		}
	}
	slices.Sort(refs)
	return refs
}
