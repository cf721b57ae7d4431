package format

import (
	"cmp"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/internal/text/author"
	"shoal/internal/text/plain"
)

// StackRow is a line of `stack ls`. Docker's has Name and Services.
type StackRow struct {
	Message, Name, Phase, Revision, Services, Updated string
}

// Stacks is the table of `stack ls`.
func Stacks() Table {
	return Table{
		Default: "{{.Name}}\t{{.Services}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"Name": "NAME", "Services": "SERVICES", "Phase": "PHASE", "Revision": "REVISION", "Updated": "UPDATED", "Message": "MESSAGE",
		},
	}
}

// StackRows makes rows in natural order of their names.
func StackRows(stacks []stackspec.Stack, now time.Time) []StackRow {
	sorted := append([]stackspec.Stack(nil), stacks...)
	sort.SliceStable(sorted, func(i, j int) bool { return NaturalLess(sorted[i].Name, sorted[j].Name) })
	rows := make([]StackRow, 0, len(sorted))
	for _, s := range sorted {
		r := StackRow{Name: s.Name, Services: strconv.Itoa(len(s.Services)), Phase: string(s.Phase), Message: s.Message}
		if s.Revision != 0 {
			r.Revision = strconv.FormatUint(s.Revision, 10)
		}
		if !s.UpdatedAt.IsZero() {
			r.Updated = Ago(s.UpdatedAt, now)
		}
		rows = append(rows, r)
	}
	return rows
}

// StackRevisionRow is a line of `stack history`.
type StackRevisionRow struct {
	Changed, CreatedAt, CreatedSince, ID, Note, Outcome, Services string
	Author, Images, Message                                       string `json:",omitempty"`
	// Commit is abbreviated, and ends in "+" if there were local changes.
	Commit, Subject string `json:",omitempty"`
	// These shorten other fields, so that the default table fits a terminal.
	Status, By, Description string `json:"-"`
}

// StackRevisions is the table of `stack history`.
func StackRevisions() Table {
	return Table{
		Default: "{{.ID}}\t{{.CreatedSince}}\t{{.Status}}\t{{.Commit}}\t{{.By}}\t{{.Description}}",
		Headers: map[string]string{
			"ID": "REVISION", "CreatedSince": "CREATED", "CreatedAt": "CREATED AT", "Services": "SERVICES", "Outcome": "OUTCOME", "Changed": "CHANGED", "Note": "NOTE",
			"Author": "AUTHOR", "Images": "NEW IMAGES", "Message": "MESSAGE",
			"Commit": "COMMIT", "Subject": "SUBJECT", "Status": "STATUS", "By": "AUTHOR", "Description": "DESCRIPTION",
		},
	}
}

const (
	messageWidth = 72
	// With these, the default table has about 120 columns.
	authorWidth      = 23
	descriptionWidth = 36
)

// StackRevisionRows makes the rows of revisions, newest first.
func StackRevisionRows(revisions []stackspec.Revision, now time.Time) []StackRevisionRow {
	rows := make([]StackRevisionRow, 0, len(revisions))
	for i, r := range revisions {
		message := strings.Join(strings.Fields(r.Message), " ")
		row := StackRevisionRow{
			ID: strconv.FormatUint(r.Number, 10), CreatedSince: Ago(r.CreatedAt, now), CreatedAt: r.CreatedAt.UTC().Format(time.RFC3339),
			Services: strconv.Itoa(len(r.Spec.Services)), Outcome: string(r.Outcome),
			Author: r.Author, Images: strings.Join(specdiff.NewImages(revisions, i), ", "), Message: plain.Line(message, messageWidth),
		}
		var notes []string
		if r.Current {
			notes = append(notes, "current")
		}
		if r.Previous {
			notes = append(notes, "previous")
		}
		if r.RollbackTo != 0 {
			notes = append(notes, fmt.Sprintf("rollback to %d", r.RollbackTo))
		}
		row.Note = strings.Join(notes, ", ")
		row.Changed = changedParts(r.Changes)
		row.Commit = plain.Line(r.Commit.Short(), 0)
		row.Subject = plain.Line(r.Commit.Subject, 0)
		row.Status = revisionStatus(r)
		row.By = author.Brief(plain.Line(r.Author, 0), authorWidth)
		row.Description = plain.Cut(describeRevision(r, row), descriptionWidth)
		rows = append(rows, row)
	}
	return rows
}

func revisionStatus(r stackspec.Revision) string {
	switch {
	case r.Current && r.Outcome == stackspec.Failed:
		return "failed, current"
	case r.Current:
		return "current"
	case r.Previous:
		return "previous"
	}
	return string(r.Outcome)
}

// describeRevision prefers what people have written to the list of what has changed.
func describeRevision(r stackspec.Revision, row StackRevisionRow) string {
	message := row.Message
	if row.Commit != "" && strings.HasPrefix(message, row.Commit) { // that of a Git source repeats the commit
		message = ""
	}
	if r.RollbackTo != 0 {
		return strings.TrimSuffix(fmt.Sprintf("rollback to %d: %s", r.RollbackTo, cmp.Or(message, row.Subject)), ": ")
	}
	return cmp.Or(message, row.Subject, plain.Line(r.Chart, 0), row.Images, row.Changed)
}

// changedParts names the first objects in the changes of a revision.
func changedParts(changes []string) string {
	const maxNames = 3
	names, omitted := specdiff.Names(changes)
	shown := names[:min(len(names), maxNames)]
	if more := omitted + len(names) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("%d more", more))
	}
	return strings.Join(shown, ", ")
}

// CloneOrigin returns a phrase such as "clone of shop, data from 2 hours ago".
func CloneOrigin(c stackspec.Clone, now time.Time) string {
	if c.DataAt.IsZero() {
		return "clone of " + c.Source
	}
	return "clone of " + c.Source + ", data from " + strings.ToLower(Ago(c.DataAt, now))
}
