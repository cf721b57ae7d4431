package timeline

import (
	"fmt"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// addBackups adds the backups that a repository still has. It does not name the repository, which is for admins.
func (b *builder) addBackups() {
	for known := range b.whole.KnownBackups() {
		backup := known.Backup
		stack, isOfVolume := b.stackOfBackup(backup.Volume)
		if !isOfVolume {
			continue
		}
		text := fmt.Sprintf("volume %s was backed up as %.8s", backup.Volume, backup.ID)
		if backup.Bytes > 0 {
			text += " (" + units.BytesSize(float64(backup.Bytes)) + ")"
		}
		b.add(timeline.Entry{At: backup.TakenAt, Kind: timeline.Backup, Stack: stack, Text: text})
	}
}

// stackOfBackup takes NAME, NAME.REPLICA or NAME@NODE. A name may contain dots too.
func (b *builder) stackOfBackup(ref string) (stack string, found bool) {
	name, _, _ := strings.Cut(ref, "@")
	for _, candidate := range []string{name, name[:max(strings.LastIndexByte(name, '.'), 0)]} {
		for volume := range b.whole.VolumesNamed(candidate) {
			return rbac.StackOf(b.whole, volume)
		}
	}
	return "", false
}

// addVolumeOperations adds those that have failed, and those that have changed or moved data.
func (b *builder) addVolumeOperations() {
	for op := range b.visible.VolumeOperations("") {
		kind, noun := operationWords(op)
		isRoutine := op.Error == state.Superseded || op.Error == "" && kind == timeline.Backup
		if !op.Done || len(op.Parts) == 0 || noun == "" || isRoutine {
			continue
		}
		stack, _ := rbac.StackOf(b.whole, op)
		e := timeline.Entry{At: op.CreatedAt, End: op.UpdatedAt, Kind: kind, Stack: stack}
		if op.Failover || op.Background {
			e.Author = stackspec.Automatic
		}
		e.Text = fmt.Sprintf("the %s of volume %s succeeded", noun, op.Parts[0].Ref)
		if op.Error != "" {
			e.Severity = timeline.Warning
			e.Text = withReason(fmt.Sprintf("the %s of volume %s failed", noun, op.Parts[0].Ref), op.Error)
		}
		b.add(e)
	}
}

// operationWords returns no noun for an operation that timelines omit. The types are those of the API.
func operationWords(op *state.VolumeOperation) (_ timeline.Kind, noun string) {
	if op.Failover {
		return timeline.Volume, "failover"
	}
	switch op.Type {
	case state.OperationBackup, state.OperationSnapshot:
		return timeline.Backup, op.Type
	case "verify":
		return timeline.Backup, "verification of a backup"
	case "move", "restore":
		return timeline.Volume, op.Type
	case "file-restore":
		return timeline.Volume, "restore of files"
	case "promote":
		return timeline.Volume, "promotion of the standby"
	}
	return "", ""
}
