package system

import (
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/cli/format"
)

// applicationBackups sums up the backups of an application's volumes, except those whose backups are turned off.
type applicationBackups struct {
	// TakenAt is the oldest of their last backups.
	TakenAt time.Time `json:",omitzero"`
	// Pending have a schedule but no backup yet, and Missing have neither.
	Pending, Missing []string `json:",omitempty"`

	// IsIncomplete means that a problem lists data without a schedule, which need not be in volumes.
	IsIncomplete bool `json:",omitempty"`
}

// backups returns nil if the application has no data to back up.
func (a *application) backups(volumes []volumespec.Volume) *applicationBackups {
	b := &applicationBackups{}
	isOwn := func(service string) bool { return slices.Contains(a.services, service) }
	for _, v := range volumes {
		at := v.BackupAt
		if v.Backups != nil && v.Backups.Last.TakenAt.After(at) {
			at = v.Backups.Last.TakenAt
		}
		switch {
		case v.BackupOff || !slices.ContainsFunc(v.Services, isOwn):
		case at.IsZero() && v.Backups != nil:
			b.Pending = append(b.Pending, v.Ref)
		case at.IsZero():
			b.Missing = append(b.Missing, v.Ref)
		case b.TakenAt.IsZero(), at.Before(b.TakenAt):
			b.TakenAt = at
		}
	}
	b.IsIncomplete = slices.ContainsFunc(a.Problems, func(p api.Problem) bool { return p.Kind == notify.BackupMissing })
	if b.text(time.Time{}) == "" {
		return nil
	}
	return b
}

// text returns the line of `shoal status NAME`. b may be nil.
func (b *applicationBackups) text(now time.Time) string {
	if b == nil {
		return ""
	}
	var parts []string
	if !b.TakenAt.IsZero() {
		parts = append(parts, format.Ago(b.TakenAt, now))
	}
	if len(b.Pending) > 0 {
		parts = append(parts, "pending for "+strings.Join(b.Pending, ", "))
	}
	if len(b.Missing) > 0 {
		parts = append(parts, "none of "+strings.Join(b.Missing, ", "))
	}
	if b.IsIncomplete {
		parts = append(parts, `not all data is covered, see "shoal problems"`)
	}
	return strings.Join(parts, "; ")
}
