package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/manager/query"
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
	ids := unwantedBackups(v, stored.Spec.Name, s.entries)
	r.Note = fmt.Sprintf("removed %d backups from %s", len(ids), stored.Spec.Name)
	if len(ids) == 0 {
		return r, nil
	}
	if time.Since(stored.Retention.PrunedAt) >= pruneEvery {
		r.TakenAt = time.Now().UTC()
	}
	return r, s.archiver.Forget(ctx, volumerpc.ForgetRequest{Repository: s.repository, BackupIDs: ids, Prune: !r.TakenAt.IsZero()})
}

// unwantedBackups returns the IDs that the current schedules do not keep, and those of the images
// that no remaining state uses. Backups of other clusters and of earlier volumes stay.
func unwantedBackups(v *state.View, repository string, entries []volumerpc.Entry) (ids []string) {
	own := slices.DeleteFunc(slices.Clone(entries), func(e volumerpc.Entry) bool { return e.Cluster != v.Cluster().ID })
	series := map[string][]volumespec.Backup{}
	for _, e := range slices.Backward(own) {
		series[e.Series] = append(series[e.Series], e.Backup)
	}
	delete(series, "")
	for _, s := range query.BackupSubjects(v) {
		if s.Policy.To == repository && !s.Record.Damaged { // it is unknown which of the older ones are sound
			another := func(b volumespec.Backup) bool { return lookupName(b.Volume) != s.Name }
			ids = append(ids, expiredBackups(slices.DeleteFunc(slices.Clone(series[s.Record.Series]), another), s)...)
		}
	}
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

// expiredBackups applies retention to backups that are sorted newest first. Only days and weeks
// that have a backup count. One that is over twice as large as all newer ones stays, because
// the volume may have been wiped by accident.
func expiredBackups(backups []volumespec.Backup, s query.BackupSubject) (ids []string) {
	days, weeks := periods{}, periods{}
	var largest int64
	for i, b := range backups {
		at := b.TakenAt.UTC()
		daily, weekly := days.add(at.Format(time.DateOnly), s.Policy.KeepDaily), weeks.add(fmt.Sprint(at.ISOWeek()), s.Policy.KeepWeekly)
		protected := b.ID == s.Record.Verified.ID || b.ID == s.Record.Last.ID || b.Bytes > 2*largest
		if i >= s.Policy.Keep && !daily && !weekly && !protected {
			ids = append(ids, b.ID)
		}
		largest = max(largest, b.Bytes)
	}
	return ids
}

type periods map[string]bool

// add reports whether a period is new and among the first limit ones.
func (p periods) add(period string, limit int) bool {
	seen := p[period]
	p[period] = true
	return !seen && len(p) <= limit
}
