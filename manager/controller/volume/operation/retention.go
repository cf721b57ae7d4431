package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// pruneEvery limits how often unused data is deleted, which reads the metadata of all backups.
const pruneEvery = 24 * time.Hour

// awaitsPrune reports whether an operation must wait for a prune, which locks out writers and
// moves data away from readers. A prune starts only while no other operation uses its repository.
func awaitsPrune(v *state.View, op *state.VolumeOperation) bool {
	prunes := func(other *state.VolumeOperation) bool { return other.Type == typePrune }
	return op.Repository != nil && !prunes(op) && slices.ContainsFunc(operationsAt(v, op.Repository.URL), prunes)
}

// forget applies retention. The result has a TakenAt if data was deleted too.
func (s session) forget(ctx context.Context) (r volumerpc.Result, _ error) {
	v := s.c.config.Store.View()
	stored := storedAt(v, s.repository.URL)
	if stored == nil {
		return r, errSuperseded
	}
	if err := s.c.checkGeneration(ctx, s.repository.URL, s.history); err != nil {
		return r, err
	}
	ids := unwantedBackups(v, stored.Spec.Name, s.entries)
	r.Note = fmt.Sprintf("removed %d backups from %s", len(ids), stored.Spec.Name)
	isUrgent := stored.Retention.Urgent
	if isUrgent || len(ids) > 0 && time.Since(stored.Retention.PrunedAt) >= pruneEvery {
		r.TakenAt = time.Now().UTC()
	}
	if isUrgent || len(ids) > 0 {
		request := volumerpc.ForgetRequest{Repository: s.repository, BackupIDs: ids, Prune: !r.TakenAt.IsZero(), Full: isUrgent}
		if err := s.archiver.Forget(ctx, request); err != nil {
			return r, err
		}
	}
	return r, s.dropKnown(ctx, ids)
}

// dropKnown removes the records of the backups that the repository no longer has.
func (s session) dropKnown(ctx context.Context, forgotten []string) error {
	exists := map[string]bool{}
	for _, e := range s.entries {
		exists[e.ID] = !slices.Contains(forgotten, e.ID)
	}
	return s.c.config.Store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
		for _, known := range knownAt(v, s.repository.URL) {
			if !exists[known.Key()] {
				changes = append(changes, state.Delete(state.KindKnownBackup, known.Key()))
			}
		}
		return changes, nil
	})
}

// unwantedBackups returns the IDs that the current schedules do not keep, and those of the images
// that no remaining state uses. Backups of other clusters, diverged ones and those of earlier volumes stay.
func unwantedBackups(v *state.View, repository string, entries []volumerpc.Entry) (ids []string) {
	own := slices.DeleteFunc(slices.Clone(entries), func(e volumerpc.Entry) bool { return e.Cluster != v.Cluster().ID })
	ids = expiredSets(v, repository, slices.DeleteFunc(slices.Clone(own), func(e volumerpc.Entry) bool { return e.Diverged }))
	needed := keptImages(v)
	for _, e := range own {
		if !slices.Contains(ids, e.ID) {
			needed = append(needed, e.Needs...)
		}
	}
	for _, e := range own {
		if e.Image != "" && !slices.Contains(needed, e.Image) {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

// expiredSets returns the IDs of the backups that no schedule keeps. A set stays whole while any schedule keeps its own part of it.
func expiredSets(v *state.View, repository string, entries []volumerpc.Entry) (ids []string) {
	sizes := setSizes{}
	series := map[string][]volumespec.Backup{}
	for _, e := range slices.Backward(entries) {
		sizes[setOf(e.Backup)]++
		series[e.Series] = append(series[e.Series], e.Backup)
	}
	delete(series, "")
	isExpired := map[string]bool{}
	for _, s := range query.BackupSubjects(v) {
		if s.Policy.To == repository && !s.Record.Damaged { // it is unknown which of the older ones are sound
			for _, id := range expiredOfSeries(series[s.Record.Series], s, sizes) {
				isExpired[id] = true
			}
		}
	}
	isKept := map[setID]bool{}
	for _, e := range entries {
		if e.SetSize > 1 && !isExpired[e.ID] {
			isKept[setOf(e.Backup)] = true
		}
	}
	for _, e := range entries {
		if isExpired[e.ID] && !isKept[setOf(e.Backup)] {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

// expiredOfSeries includes all backups of the volumes that a schedule only takes along, which stay only with their set.
func expiredOfSeries(backups []volumespec.Backup, s query.BackupSubject, sizes setSizes) []string {
	var takenAlong []string
	var complete, incomplete []volumespec.Backup // the latter must not displace the former
	for _, b := range backups {
		isOwn := lookupName(b.Volume) == lookupName(s.Name)
		switch {
		case isOwn && sizes.lacksPartOf(b):
			incomplete = append(incomplete, b)
		case isOwn:
			complete = append(complete, b)
		case b.SetSize > 1:
			takenAlong = append(takenAlong, b.ID)
		}
	}
	return slices.Concat(takenAlong, expiredBackups(complete, s), expiredBackups(incomplete, s))
}

// expiredBackups applies retention to backups that are sorted newest first. Only days and weeks
// that have a backup count. One that is over twice as large as all newer ones stays, because
// the volume may have been wiped by accident.
func expiredBackups(backups []volumespec.Backup, s query.BackupSubject) (ids []string) {
	days, weeks := periods{}, periods{}
	var largest int64
	for i, b := range backups {
		at := b.TakenAt.UTC()
		daily, weekly := days.add(at.Format(time.DateOnly), s.Policy.KeepDaily), weeks.add(fmt.Sprint(at.ISOWeek()), s.Policy.KeepWeekly)
		protected := b.ID == s.Record.Verified.ID || b.ID == s.Record.Last.ID || isFarLarger(b.Bytes, largest)
		if i >= s.Policy.Keep && !daily && !weekly && !protected {
			ids = append(ids, b.ID)
		}
		largest = max(largest, b.Bytes)
	}
	return ids
}

// isFarLarger reports whether the sizes of two backups suggest that the volume was wiped between them.
func isFarLarger(earlier, later int64) bool { return earlier > 2*later }

type periods map[string]bool

// add reports whether a period is new and among the first limit ones.
func (p periods) add(period string, limit int) bool {
	seen := p[period]
	p[period] = true
	return !seen && len(p) <= limit
}
