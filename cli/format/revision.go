package format

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// RevisionRow is a line of `service history`.
type RevisionRow struct {
	Changed, CreatedAt, CreatedSince, ID, Image, Note, Tasks string
	// Settings is Changed with the keys of compose files.
	Settings string `json:"-"`
	// StackRevision is the number by which `shoal history` knows the deploy that created the revision.
	StackRevision string `json:",omitempty"`
}

// RevisionTable is the table of `service history`.
func RevisionTable() Table {
	return Table{
		Default: "{{.ID}}\t{{.CreatedSince}}\t{{.Image}}\t{{.Tasks}}\t{{.Settings}}\t{{.Note}}",
		Headers: map[string]string{
			"ID": "REVISION", "CreatedSince": "CREATED", "CreatedAt": "CREATED AT", "Image": "IMAGE", "Tasks": "TASKS", "Changed": "CHANGED", "Note": "NOTE",
			"Settings": "CHANGED", "StackRevision": "STACK REVISION",
		},
	}
}

// RevisionRows makes the rows of a history.
func RevisionRows(h api.Revisions, now time.Time) []RevisionRow {
	rows := make([]RevisionRow, 0, len(h.Revisions))
	for i, r := range h.Revisions {
		row := RevisionRow{
			ID: strconv.FormatUint(r.Number, 10), CreatedSince: Ago(r.CreatedAt, now), CreatedAt: r.CreatedAt.UTC().Format(time.RFC3339),
			Tasks: strconv.Itoa(r.Tasks), Note: note(r),
		}
		if r.StackRevision != 0 {
			row.StackRevision = strconv.FormatUint(r.StackRevision, 10)
		}
		if c := r.Spec.TaskTemplate.ContainerSpec; c != nil {
			row.Image = Image(c.Image)
		}
		if i+1 < len(h.Revisions) {
			lines := revisionLines(h.Revisions[i+1], r)
			row.Changed = changed(lines)
			row.Settings = changed(inCompose(lines))
		}
		rows = append(rows, row)
	}
	return rows
}

func note(r api.Revision) string {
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
	return strings.Join(notes, ", ")
}

// changed names the fields that differ, each by the last part of its path.
func changed(lines []specdiff.Line) string {
	const most = 3
	var names []string
	for _, l := range lines {
		path, _, _ := strings.Cut(l.Path, "[")
		name := path[strings.LastIndexByte(path, '.')+1:]
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if n := len(names) - most; n > 0 {
		names = append(names[:most], fmt.Sprintf("%d more", n))
	}
	return strings.Join(names, ", ")
}

// revisionLines compares the specs of two revisions, and their routes if both have recorded them.
func revisionLines(from, to api.Revision) []specdiff.Line {
	lines := specdiff.Lines(from.Spec, to.Spec)
	if from.Routes == nil || to.Routes == nil {
		return lines
	}
	before := stackspec.Service{Routes: from.Routes}
	after := stackspec.Service{Routes: to.Routes}
	return append(lines, specdiff.ServiceLines(before, after)...)
}

// WriteDiff prints what a service's spec has lost and got between two
// revisions, a line for each value.
func WriteDiff(w io.Writer, service string, from, to api.Revision) error {
	if _, err := fmt.Fprintf(w, "service %s: revision %d to %d\n", service, from.Number, to.Number); err != nil {
		return err
	}
	for _, l := range inCompose(revisionLines(from, to)) {
		if _, err := fmt.Fprintf(w, "%c %s: %s\n", l.Sign, l.Path, l.Text()); err != nil {
			return err
		}
	}
	return nil
}

// WriteStackDiff prints what differs between two specs of a stack: objects that
// are new or gone, and the values in which the others differ.
func WriteStackDiff(w io.Writer, title string, from, to stackspec.Spec) error {
	var out strings.Builder
	fmt.Fprintln(&out, title)
	for _, p := range specdiff.Parts(from, to) {
		switch {
		case p.From == nil:
			fmt.Fprintf(&out, "+ %s\n", p.Name)
		case p.To == nil:
			fmt.Fprintf(&out, "- %s\n", p.Name)
		default:
			lines := specdiff.Lines(p.From, p.To)
			if len(lines) > 0 {
				fmt.Fprintf(&out, "  %s\n", p.Name)
			}
			if strings.HasPrefix(p.Name, "service ") {
				lines = inCompose(lines)
			}
			writeLines(&out, "    ", lines)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// inCompose gives the lines of a service the keys and units of a compose file.
func inCompose(lines []specdiff.Line) (converted []specdiff.Line) {
	for _, l := range lines {
		converted = append(converted, l.InCompose())
	}
	return converted
}

func writeLines(w io.Writer, indent string, lines []specdiff.Line) {
	for _, l := range lines {
		fmt.Fprintf(w, "%s%c %s: %s\n", indent, l.Sign, l.Path, l.Text())
	}
}
