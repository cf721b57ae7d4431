package operation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// VolumeCopy is a volume of a stack, and the record of its copy, which has no location yet.
type VolumeCopy struct{ Original, Copy *state.PersistentVolume }

// CloneStack plans copies of volumes as of one instant, each on the node of its original.
// With the ID of a backup, they get the data of that time instead, and the originals are not touched.
func (pl *Planner) CloneStack(copies []VolumeCopy, backupID string) (*state.VolumeOperation, error) {
	op := &state.VolumeOperation{Type: typeStackClone}
	var volumes []*state.PersistentVolume
	for _, c := range copies {
		if err := pl.checkManaged(c.Original); err != nil {
			return nil, err
		}
		part := pl.part(c.Original)
		op.Parts = append(op.Parts, state.VolumePart{
			VolumeID: c.Copy.ID, Ref: strings.TrimSuffix(c.Copy.Name+"."+c.Copy.Replica, "."), Created: true, Bytes: part.Bytes,
		})
		volumes = append(volumes, c.Copy)
	}
	var err error
	if backupID == "" {
		err = pl.copyLive(op, copies)
	} else {
		err = pl.copyBackups(op, copies, backupID)
	}
	if err != nil {
		return nil, err
	}
	return pl.start(op, volumes...), nil
}

func (pl *Planner) copyLive(op *state.VolumeOperation, copies []VolumeCopy) error {
	needs := map[string]need{}
	for i, c := range copies {
		from, err := pl.readable(c.Original)
		if _, hasSeveralWriters := errors.AsType[noSnapshotError](err); hasSeveralWriters {
			err = pl.checkSource(from.NodeID)
		}
		if err != nil {
			return err
		}
		part := &op.Parts[i]
		part.From = from
		part.To = pl.newLocation(c.Copy, from.NodeID)
		d := need{headroom: true, copies: append(needs[from.NodeID].copies, newCopy{volume: c.Copy, bytes: part.Bytes})}
		needs[from.NodeID] = d
		if err := pl.checkStorage(pl.v.Node(from.NodeID), d); err != nil {
			return apierr.Conflict("node %s cannot hold a copy of volume %s: %v", pl.v.Hostname(from.NodeID), pl.ref(c.Original), err)
		}
	}
	return nil
}

// copyBackups keeps the volumes of one node together, because a task may need several.
func (pl *Planner) copyBackups(op *state.VolumeOperation, copies []VolumeCopy, backupID string) error {
	chosen, err := pl.findKnownBackup(copies, backupID)
	if err != nil {
		return err
	}
	stored := storedAt(pl.v, chosen.URL)
	if stored == nil {
		return apierr.Precondition(`the repository of backup %s is no longer stored: add it again with "shoal volume repository create"`, backupID)
	}
	op.Repository = new(stored.Spec.Repository)
	op.BackupID = chosen.Backup.ID
	op.TakenAt = chosen.Backup.TakenAt
	needs := map[string]need{}
	for i, c := range copies {
		b, err := pl.nearestBackup(c.Original, chosen)
		if err != nil {
			return err
		}
		op.Parts[i].BackupID = b.ID
		op.Parts[i].Bytes = b.Bytes
		if b.TakenAt.Before(op.TakenAt) {
			op.TakenAt = b.TakenAt
		}
		home := c.Original.Location.NodeID
		needs[home] = need{tool: volumerpc.Restic, prefer: home, headroom: true, copies: append(needs[home].copies, newCopy{volume: c.Copy, bytes: b.Bytes})}
	}
	for i, c := range copies {
		n, err := pl.target("", needs[c.Original.Location.NodeID])
		if err != nil {
			return fmt.Errorf("cannot restore volume %s: %w", pl.ref(c.Original), err)
		}
		op.Parts[i].To = pl.newLocation(c.Copy, n.ID)
	}
	return nil
}

// findKnownBackup finds the backup of one of the originals by a prefix of its ID.
func (pl *Planner) findKnownBackup(copies []VolumeCopy, ref string) (*state.KnownBackup, error) {
	found := slices.DeleteFunc(slices.Collect(pl.v.KnownBackups()), func(known *state.KnownBackup) bool {
		isOfStack := slices.ContainsFunc(copies, func(c VolumeCopy) bool { return isBackupOf(pl.v, known.Backup, c.Original) })
		isOfDrill := known.Backup.ID == ref && len(copies) > 0 // its volume is not among them
		return !isOfDrill && (!isOfStack || !strings.HasPrefix(known.Backup.ID, ref))
	})
	if len(found) != 1 {
		return nil, apierr.Invalid(`invalid Backup: %d backups of the stack's volumes have an ID that starts with %.64q: choose one from "shoal volume backups VOLUME"`, len(found), ref)
	}
	return found[0], nil
}

// nearestBackup returns the backup of p in the repository of chosen that is closest to it in time.
func (pl *Planner) nearestBackup(p *state.PersistentVolume, chosen *state.KnownBackup) (nearest volumespec.Backup, _ error) {
	distance := func(b volumespec.Backup) time.Duration { return b.TakenAt.Sub(chosen.Backup.TakenAt).Abs() }
	for known := range pl.v.KnownBackups() {
		isNearer := nearest.ID == "" || distance(known.Backup) < distance(nearest)
		if known.URL == chosen.URL && isBackupOf(pl.v, known.Backup, p) && isNearer {
			nearest = known.Backup
		}
	}
	if nearest.ID == "" {
		return nearest, apierr.Precondition(`volume %s has no backup in that repository: run "shoal backup", or clone the live data`, pl.ref(p))
	}
	return nearest, nil
}

// HasBackups reports whether a clone from a backup needs one of p. Other volumes start empty, as they would after a disaster.
func HasBackups(v *state.View, p *state.PersistentVolume) bool {
	return !query.IsLeftOutOfBackups(v, p) || binding.HasBackup(v, func(name string) bool { return name == p.Name })
}
