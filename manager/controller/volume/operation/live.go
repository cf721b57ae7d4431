package operation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// noSnapshotError means that a volume can be read, but has no room for a snapshot or has writers on several nodes.
type noSnapshotError struct{ error }

func (e noSnapshotError) Unwrap() error { return e.error }

// checkLive returns cause, the reason against a snapshot, unless the volumes may be backed up without one.
// The node also refuses the files of a database that only their content gives away.
func checkLive(v *state.View, volumes []*state.PersistentVolume, cause error) error {
	if !v.HasLevel(query.DefaultBackupLevel) {
		return cause
	}
	for _, p := range volumes {
		switch {
		case p == nil || p.Location.Traits().Attachable: // its disk is attached only for a snapshot
			return cause
		case p.Database != "":
			return fmt.Errorf("%w; the files of %s cannot be backed up without one", cause, p.Database)
		case query.Deref(v.ClaimOf(p)).Spec.Quiesce != nil:
			return fmt.Errorf("%w; a volume with quiesce settings is not backed up without one", cause)
		}
	}
	return nil
}

// liveParts plans to back up volumes without snapshots, which have failed with cause.
func (pl *Planner) liveParts(volumes []*state.PersistentVolume, cause error) (parts []state.VolumePart, _ error) {
	if err := checkLive(pl.v, volumes, cause); err != nil {
		return nil, err
	}
	for _, p := range volumes {
		from, err := pl.readable(p)
		if _, isReadable := errors.AsType[noSnapshotError](err); err != nil && !isReadable {
			return nil, err
		}
		part := pl.part(p)
		part.From = from
		parts = append(parts, part)
	}
	return parts, nil
}

func goLive(op *state.VolumeOperation, now time.Time) {
	op.Live = true
	op.Step = stepUpload
	op.TakenAt = now.UTC().Round(0)
	op.Result = "copied live, because no snapshot was possible: its files may be from different instants"
}

// planLiveFallback continues a backup whose node has found no room for the snapshots.
func planLiveFallback(v *state.View, old *state.VolumeOperation, cause error, now time.Time) (changes []state.Change, isLive bool) {
	if old.Type != typeBackup || old.Step != stepSnapshot || !errdefs.IsResourceExhausted(cause) {
		return nil, false
	}
	op := *old
	op.Parts = slices.Clone(op.Parts)
	var volumes []*state.PersistentVolume
	for i, part := range old.Parts {
		volumes = append(volumes, v.PersistentVolume(part.VolumeID))
		changes = append(changes, discard(part.Ref, part.Snapshot))
		op.Parts[i].Snapshot = volumespec.Location{}
	}
	if checkLive(v, volumes, cause) != nil {
		return nil, false
	}
	goLive(&op, now)
	return append(changes, state.Put(&op)), true
}
