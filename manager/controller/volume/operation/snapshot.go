package operation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

const scheduledPrefix = "auto-"

// Snapshot plans a snapshot of a volume, and of others at the same instant.
func (pl *Planner) Snapshot(ref string, s volumespec.CreateSnapshot) (*state.VolumeOperation, error) {
	if err := checkSnapshotName(s.Name); err != nil {
		return nil, err
	}
	var volumes []*state.PersistentVolume
	for _, ref := range append([]string{ref}, s.With...) {
		p, err := query.FindVolume(pl.v, ref)
		if err != nil {
			return nil, err
		}
		if err := pl.checkIdle(p); err != nil {
			return nil, err
		}
		if snapshotNamed(pl.v, p.ID, s.Name) != nil {
			return nil, apierr.Conflict("volume %s already has a snapshot named %s: remove it or choose another name", pl.ref(p), s.Name)
		}
		if !slices.Contains(volumes, p) {
			volumes = append(volumes, p)
		}
	}
	parts, err := pl.snapshotParts(volumes...)
	if err != nil {
		return nil, err
	}
	return pl.start(&state.VolumeOperation{Type: typeSnapshot, Snapshot: s.Name, Parts: parts}, nil), nil
}

func checkSnapshotName(name string) error {
	if strings.HasPrefix(name, scheduledPrefix) {
		return apierr.Invalid("invalid snapshot name %q: the prefix %q is reserved for scheduled snapshots", name, scheduledPrefix)
	}
	return validate.VolumeName("snapshot name", name)
}

// snapshotParts plans a snapshot of each volume, next to its data.
func (pl *Planner) snapshotParts(volumes ...*state.PersistentVolume) ([]state.VolumePart, error) {
	return pl.captureParts(volumes, false)
}

// captureParts is snapshotParts. A standby updates its previous snapshot, and needs only the difference.
func (pl *Planner) captureParts(volumes []*state.PersistentVolume, standby bool) (parts []state.VolumePart, err error) {
	total := map[string]int64{}
	for _, p := range volumes {
		part := pl.part(p)
		if part.From, err = pl.readable(p); err != nil {
			return nil, err
		}
		if len(parts) > 0 && part.From.NodeID != parts[0].From.NodeID {
			if part.From.Driver.Local() || len(safeguard.WriterNodes(pl.v, p)) > 0 {
				return nil, apierr.Invalid("volumes %s and %s are on different nodes and cannot be captured at the same instant", parts[0].Ref, part.Ref)
			}
			part.From.NodeID = parts[0].From.NodeID
		}
		storage := pl.scratchClass(p).Storage
		if storage.Driver.Local() {
			total[storage.Path] += part.Bytes
			if s := standbyCopy(pl.v, p.ID, standbySource); standby && s != nil && s.Location.NodeID == part.From.NodeID {
				total[storage.Path] -= s.Bytes
			}
			if err := pl.checkHeadroom(part.From.NodeID, storage.Path, total[storage.Path]); err != nil {
				return nil, noSnapshotError{apierr.Conflict("node %s cannot hold a snapshot of volume %s: %v", query.HostnameOf(pl.v, part.From.NodeID), part.Ref, err)}
			}
		}
		part.Snapshot = volumespec.Location{ID: pl.newID(), NodeID: part.From.NodeID, Storage: storage}
		parts = append(parts, part)
	}
	return parts, nil
}

func snapshotNamed(v *state.View, volumeID, name string) *state.VolumeSnapshot {
	for s := range v.VolumeSnapshots(volumeID) {
		if !s.Standby && (s.Name == name || s.ID == name) {
			return s
		}
	}
	return nil
}

func (pl *Planner) findSnapshot(p *state.PersistentVolume, name string) (*state.VolumeSnapshot, error) {
	if s := snapshotNamed(pl.v, p.ID, name); s != nil {
		return s, nil
	}
	return nil, apierr.NotFound("snapshot", name+" of volume "+pl.ref(p))
}

// RemoveSnapshot plans the deletion of a snapshot.
func (pl *Planner) RemoveSnapshot(ref, name string) error {
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return err
	}
	s, err := pl.findSnapshot(p, name)
	if err != nil {
		return err
	}
	if op := readerOf(pl.v, s); op != nil {
		return apierr.Conflict("snapshot %s is in use by a %s: wait for operation %s or cancel it", s.Name, op.Type, op.ID)
	}
	pl.changes = append(pl.changes, discardSnapshot(s, p.Name)...)
	return nil
}

// readerOf returns an operation that needs a snapshot or standby copy, or nil.
func readerOf(v *state.View, s *state.VolumeSnapshot) *state.VolumeOperation {
	reads := func(part state.VolumePart) bool { return part.From.ID == s.Location.ID || part.To.ID == s.Location.ID }
	for op := range v.ActiveVolumeOperations() {
		readsFiles := op.Type == typeFiles && op.Snapshot == s.Name && op.HasVolume(s.VolumeID) && !s.Standby
		if !op.Done && op.Step != stepStart && (readsFiles || slices.ContainsFunc(op.Parts, reads)) {
			return op
		}
	}
	return nil
}

func discardSnapshot(s *state.VolumeSnapshot, volume string) []state.Change {
	return []state.Change{state.Delete(state.KindVolumeSnapshot, s.Key()), discard(cmp.Or(volume, s.Name), s.Location)}
}

func discard(name string, l volumespec.Location) state.Change {
	return state.Put(binding.Discard(binding.DeriveID("discard", l.ID), name, l))
}

// Backup plans a backup of a volume and of the others that its tasks write to, from temporary snapshots.
func (pl *Planner) Backup(ref string, r volumespec.Repository) (*state.VolumeOperation, error) {
	r, err := resolve(pl.v, r)
	if err != nil {
		return nil, err
	}
	if _, err := credentials(pl.v, r); err != nil {
		return nil, err
	}
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return nil, err
	}
	// A script that backs up each volume of a task at once gets the same operation for all.
	running := query.Deref(pl.v.VolumeOperation(p.Operation))
	if running.Type == typeBackup && *running.Repository == r && running.Parts[0].VolumeID != p.ID {
		return &running, nil
	}
	for _, member := range query.BackupSet(pl.v, p) {
		if err := pl.checkIdle(member); err != nil {
			return nil, err
		}
	}
	op := &state.VolumeOperation{Type: typeBackup, Repository: &r}
	if err := pl.planBackup(op, p); err != nil {
		return nil, err
	}
	return pl.start(op, nil), nil
}

// planBackup gives op the parts for the set of p.
func (pl *Planner) planBackup(op *state.VolumeOperation, p *state.PersistentVolume) error {
	members := query.BackupSet(pl.v, p)
	parts, err := pl.snapshotParts(members...)
	_, isLive := errors.AsType[noSnapshotError](err)
	if isLive {
		parts, err = pl.liveParts(members, err)
	}
	if err != nil && len(members) > 1 {
		return fmt.Errorf("%w; the volumes of a task are backed up together, except those with the label %s=false", err, volumespec.LabelBackup)
	}
	if err != nil {
		return err
	}
	if err := pl.checkTool(parts[0].From.NodeID, volumerpc.Restic); err != nil {
		return err
	}
	for i, m := range members {
		parts[i].DataID = cmp.Or(m.Backups.DataID, m.Backups.Series, m.Location.ID)
	}
	op.Parts = parts
	if isLive {
		goLive(op, pl.now)
	}
	return nil
}
