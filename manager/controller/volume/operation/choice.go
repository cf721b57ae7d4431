package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// namesakes returns the backups of a volume, or of all for "", whose ID has a prefix. In a
// repository that clusters share, it prefers those of this cluster. Only an ID selects a diverged one.
func namesakes(v *state.View, backups []volumespec.Backup, from, prefix string) []volumespec.Backup {
	matches := slices.DeleteFunc(slices.Clone(backups), func(b volumespec.Backup) bool {
		isOfAnother := from != "" && lookupName(b.Volume) != lookupName(from)
		isDiverged := prefix == "" && b.Diverged
		return isOfAnother || isDiverged || !strings.HasPrefix(b.ID, prefix)
	})
	own := v.Cluster().ID
	if prefix == "" && slices.ContainsFunc(matches, func(b volumespec.Backup) bool { return b.Cluster == own }) {
		matches = slices.DeleteFunc(matches, func(b volumespec.Backup) bool { return cmp.Or(b.Cluster, own) != own })
	}
	return matches
}

// selectBackup returns the newest backup of a volume, or the one whose ID has a prefix. It passes
// over those of a set that was never completed.
func selectBackup(v *state.View, backups []volumespec.Backup, from, prefix string) (none volumespec.Backup, _ error) {
	matches := namesakes(v, backups, from, prefix)
	damaged := slices.IndexFunc(backups, func(b volumespec.Backup) bool { return b.Unreadable && strings.HasPrefix(b.ID, prefix) })
	diverged := lastOf(backups, func(b volumespec.Backup) bool { return b.Diverged && lookupName(b.Volume) == lookupName(from) })
	switch {
	case damaged >= 0:
		return none, apierr.Conflict(`backup %s is unreadable, and may be the newest; choose another from "shoal volume backups" `+
			`with --backup, and examine the repository with "restic check"`, backups[damaged].ID)
	case len(matches) == 0 && prefix != "":
		return none, apierr.NotFound("backup", prefix)
	case len(matches) == 0 && diverged.ID != "":
		return none, errdefs.ErrNotFound.WithMessage(fmt.Sprintf("only another generation of the cluster has backups of %s; choose one with %s",
			from, describeChoice(diverged)))
	case len(matches) == 0:
		return none, errdefs.ErrNotFound.WithMessage(fmt.Sprintf("the repository has no backup of %s; it has backups of %q", from, volumesIn(backups)))
	case len(matches) > 1 && prefix != "":
		return none, apierr.Invalid("backup %s is ambiguous (%d matches found)", prefix, len(matches))
	}
	newest := matches[len(matches)-1]
	return cmp.Or(lastOf(matches, func(b volumespec.Backup) bool { return !b.Incomplete }), newest), nil
}

// chooseBackup is selectBackup, but refuses a doubtful backup that the user has not named.
func chooseBackup(v *state.View, backups []volumespec.Backup, from, prefix string) (volumespec.Backup, error) {
	backup, err := selectBackup(v, backups, from, prefix)
	if err == nil && prefix == "" {
		err = checkChoice(backup, namesakes(v, backups, from, ""))
	}
	return backup, err
}

// ownID returns the ID of a volume's backup in the set that a prefix names, because results show one ID for a whole set.
// It returns the prefix if that names no backup of another volume in such a set.
func ownID(v *state.View, backups []volumespec.Backup, p *state.PersistentVolume, prefix string) string {
	named := namesakes(v, backups, "", prefix)
	if prefix == "" || len(named) != 1 || isBackupOf(v, named[0], p) {
		return prefix
	}
	own := lastOf(found(named[0], backups, "").others(), func(b volumespec.Backup) bool { return isBackupOf(v, b, p) })
	return cmp.Or(own.ID, prefix)
}

// OriginWarning says whose backup a restore uses, if that is another volume's and the request has not named it.
func OriginWarning(v *state.View, op *state.VolumeOperation, r volumespec.Restore, backup Found) string {
	p := v.PersistentVolume(op.Parts[0].VolumeID)
	if p == nil || backup.ID == "" || r.From != "" || isBackupOf(v, backup.Backup, p) {
		return ""
	}
	return fmt.Sprintf(`backup %s is of volume %s, not of %s; "shoal volume operation cancel %s" stops the restore`,
		backup.ID, backup.Volume, op.Parts[0].Ref, op.ID)
}

// lastOf returns the zero value if no backup matches.
func lastOf(backups []volumespec.Backup, matches func(volumespec.Backup) bool) volumespec.Backup {
	for _, b := range slices.Backward(backups) {
		if matches(b) {
			return b
		}
	}
	return volumespec.Backup{}
}

// checkChoice refuses a doubtful backup that no user has chosen, and names the candidates among its namesakes.
func checkChoice(chosen volumespec.Backup, namesakes []volumespec.Backup) error {
	isSound := func(b volumespec.Backup) bool { return !b.Check.Failed() && !b.Incomplete }
	ofEarlierVolume := lastOf(namesakes, func(b volumespec.Backup) bool { return isSound(b) && b.Earlier })
	withData := lastOf(namesakes, func(b volumespec.Backup) bool { return isSound(b) && b.Bytes > 0 })
	candidates := []volumespec.Backup{
		ofEarlierVolume, withData,
		lastOf(namesakes, func(b volumespec.Backup) bool { return isSound(b) && depth(b.Check) >= max(depth(chosen.Check), 1) }),
		lastOf(namesakes, isSound),
		chosen,
	}
	var doubt string
	switch {
	case chosen.Check.Failed():
		doubt = "has failed its verification"
	case chosen.Incomplete:
		doubt = "lacks the other volumes that were captured with it"
	case chosen.Bytes == 0 && withData.ID != "":
		doubt = "is empty, unlike an earlier one"
	case ofEarlierVolume.ID != "" && !chosen.Earlier:
		doubt = "is of a newer volume that has reused the name, and may be empty"
	default:
		return nil
	}
	var choices []string
	for _, b := range candidates {
		if choice := describeChoice(b); b.ID != "" && !slices.Contains(choices, choice) {
			choices = append(choices, choice)
		}
	}
	return apierr.Conflict("the newest backup of %s %s; choose one with %s", chosen.Volume, doubt, strings.Join(choices, " or "))
}

func describeChoice(b volumespec.Backup) string {
	return fmt.Sprintf("--backup %s (%s, %s, %s)", b.ID, b.TakenAt.UTC().Format(time.RFC3339), bytesText(b.Bytes), b.Status())
}

// lookupName removes the node from a backup's name if it is only a marker.
func lookupName(backup string) string {
	name, _, _ := strings.Cut(backup, "@")
	if _, _, ok := query.CutReplica(name); ok {
		return name
	}
	return backup
}

func volumesIn(backups []volumespec.Backup) (names []string) {
	for _, b := range backups {
		names = append(names, b.Volume)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
