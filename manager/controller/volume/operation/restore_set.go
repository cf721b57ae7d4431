package operation

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// restored is a volume that a restore fills, with its backup unless it has a snapshot.
type restored struct {
	volume *state.PersistentVolume
	ref    string
	backup volumespec.Backup
}

// Restore plans to replace a volume's data with a snapshot, or with the backup that
// [Controller.FindBackup] returned. The volumes that were captured with it are replaced too.
func (pl *Planner) Restore(ref string, r volumespec.Restore, backup Found) (*state.VolumeOperation, error) {
	if err := checkRestore(r); err != nil {
		return nil, err
	}
	p, node, err := pl.restoreVolume(ref, r, backup)
	if err != nil {
		return nil, err
	}
	op := &state.VolumeOperation{Type: typeRestore, Snapshot: r.Snapshot, BackupID: backup.ID, TakenAt: backup.TakenAt}
	d := need{tool: volumerpc.Rsync}
	if r.Repository != nil {
		stored, err := resolve(pl.v, *r.Repository)
		if err != nil {
			return nil, err
		}
		op.Repository = &stored
		d.tool = volumerpc.Restic
		if path.IsAbs(stored.URL) {
			node = cmp.Or(node, backup.NodeID)
		}
	}
	others, err := pl.restoredWith(p, r, backup)
	if err != nil {
		return nil, err
	}
	members := append([]restored{{volume: p, ref: ref, backup: backup.Backup}}, others...)
	var volumes []*state.PersistentVolume
	for _, m := range members {
		if err := pl.addRestored(op, m); err != nil {
			return nil, err
		}
		volumes = append(volumes, m.volume)
	}
	d.prefer = cmp.Or(backup.NodeID, op.Parts[0].From.NodeID)
	if err := pl.placeRestore(op, members, node, d); err != nil {
		return nil, fmt.Errorf("cannot restore volume %s: %w", ref, err)
	}
	return pl.start(op, volumes...), nil
}

// RestoreSnapshot plans to replace the data of p, and of no other volume, with its snapshot.
func (pl *Planner) RestoreSnapshot(p *state.PersistentVolume, name string) (*state.VolumeOperation, error) {
	return pl.Restore(pl.ref(p), volumespec.Restore{Snapshot: name, Only: true}, Found{})
}

func (pl *Planner) addRestored(op *state.VolumeOperation, m restored) error {
	p := m.volume
	part := state.VolumePart{VolumeID: p.ID, Ref: m.ref, LocationID: p.Location.ID, Created: pl.v.PersistentVolume(p.ID) == nil, Bytes: m.backup.Bytes}
	if op.Repository == nil {
		if err := pl.fromSnapshot(op, &part, p); err != nil {
			return err
		}
	} else {
		part.BackupID = m.backup.ID
		if isBackupOf(pl.v, m.backup, p) {
			part.DataID = identityOf(m.backup)
		}
	}
	op.Parts = append(op.Parts, part)
	return nil
}

// placeRestore chooses one node for all parts, if none is named.
func (pl *Planner) placeRestore(op *state.VolumeOperation, members []restored, node string, d need) error {
	for i, m := range members {
		d.copies = append(d.copies, newCopy{volume: m.volume, bytes: op.Parts[i].Bytes})
	}
	n, err := pl.target(node, d)
	if err != nil { // the data may fit without its holes
		for i, m := range members {
			op.Parts[i].Bytes = *cmp.Or(m.backup.Allocated, &op.Parts[i].Bytes)
			d.copies[i].bytes = op.Parts[i].Bytes
		}
		if n, err = pl.target(node, d); err != nil {
			return err
		}
	}
	for i, m := range members {
		op.Parts[i].To = pl.newLocation(m.volume, n.ID)
	}
	return nil
}

// restoredWith returns the other volumes of a restore. One under another name has none, because they would be the original's.
func (pl *Planner) restoredWith(p *state.PersistentVolume, r volumespec.Restore, backup Found) (others []restored, err error) {
	switch {
	case r.Only:
	case r.Repository == nil:
		others, err = pl.snapshotsWith(p, r.Snapshot)
	case isBackupOf(pl.v, backup.Backup, p):
		others, err = pl.backupsWith(p, r, backup)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; it was captured with volume %s, which --only restores alone", err, p.Name)
	}
	return others, nil
}

func (pl *Planner) snapshotsWith(p *state.PersistentVolume, name string) (others []restored, _ error) {
	first := snapshotNamed(pl.v, p.ID, name)
	for s := range pl.v.VolumeSnapshots("") {
		isTakenWith := first != nil && s != first && !s.Standby && s.Name == first.Name && s.TakenAt.Equal(first.TakenAt)
		other := pl.v.PersistentVolume(s.VolumeID)
		if !isTakenWith || other == nil || !other.Live() {
			continue
		}
		if other.Location.Driver.Local() && other.Location.NodeID != p.Location.NodeID {
			return nil, apierr.Conflict("volume %s has moved to node %s", pl.ref(other), binding.Hostname(pl.v, other))
		}
		if _, _, err := pl.restoreVolume(other.ID, volumespec.Restore{}, Found{}); err != nil {
			return nil, err
		}
		others = append(others, restored{volume: other, ref: pl.ref(other)})
	}
	return others, nil
}

// backupsWith leaves out the volumes that have gone their own way since the backup.
func (pl *Planner) backupsWith(p *state.PersistentVolume, r volumespec.Restore, backup Found) (others []restored, _ error) {
	members := query.TaskVolumes(pl.v, p)[1:]
	services := users(pl.v, p)
	for _, b := range backup.others() {
		ref := lookupName(b.Volume)
		member := memberFor(pl.v, members, b)
		if member != nil {
			ref = pl.ref(member)
		}
		other, _, err := pl.restoreVolume(ref, r, Found{Backup: b})
		if other == nil {
			return nil, err
		}
		theirs := users(pl.v, other)
		sharesService := slices.ContainsFunc(theirs, func(s *state.Service) bool { return slices.Contains(services, s) })
		areUnused := len(services) == 0 && len(theirs) == 0
		belongs := member != nil || (sharesService || areUnused) && !query.IsLeftOutOfBackups(pl.v, other)
		if belongs && err != nil {
			return nil, err
		}
		if belongs {
			others = append(others, restored{volume: other, ref: ref, backup: b})
		}
	}
	return others, nil
}
