// Package upgradenote has what users must do or know when they upgrade from each release, and selects the notes
// that apply to a cluster. "make golden" copies all of them to docs/upgrading.md.
package upgradenote

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"shoal/api"
	"shoal/api/client"
	"shoal/internal/text/lazyregexp"
)

// release is a version of shoal, with the notes for upgrading from it to the next one.
type release struct {
	version string
	level   int
	notes   []note
}

type note struct {
	phase phase
	when  condition
	text  string // Markdown, with links relative to docs/
}

// phase is when a note matters. The constants are in the order of an upgrade.
type phase int

const (
	beforeUpgrade phase = iota
	inScripts
	duringUpgrade
	beforeFinalizing
	afterFinalizing
	fromThenOn
)

func (p phase) String() string {
	return [...]string{
		"Before you upgrade", "Before you upgrade, check your scripts", "While you upgrade",
		"Before you finalize", "After you finalize", "What behaves differently",
	}[p]
}

// Upgrade describes what is replaced. Versions are as 'shoal --version' prints them.
type Upgrade struct {
	// Running are the versions of nodes. Those of the managers are read from the cluster too.
	Running []string
	Target  string
}

// Print prints the notes that apply to an upgrade of the manager's cluster, if there are any.
func Print(ctx context.Context, w io.Writer, manager *client.Client, u Upgrade) {
	features, _ := manager.Features(ctx) // without them, the nodes' versions decide
	notes := u.notes(features)
	if len(notes) > 0 {
		notes = forObjects(notes, findAffected(ctx, manager))
	}
	if ctx.Err() != nil {
		return
	}
	write(w, notes)
	if isUnknown(u.Target) {
		fmt.Fprintf(w, "\nThis client lacks the upgrade notes of %s: run the command with that version to see them.\n", u.Target)
	}
}

// forObjects returns the notes that may apply, each with the objects that it affects.
func forObjects(notes []note, found affected) (applicable []note) {
	for _, n := range notes {
		if found.rulesOut(n.when) {
			continue
		}
		if names := slices.Compact(slices.Sorted(slices.Values(found[n.when]))); len(names) > 0 {
			n.text += " This affects " + strings.Join(names, ", ") + "."
		}
		applicable = append(applicable, n)
	}
	return applicable
}

// notes returns those of the releases from the oldest node's up to the target. Until the cluster is
// finalized, the later phases of the release that it came from remain too.
func (u Upgrade) notes(features api.Features) (notes []note) {
	all := releases()
	target, isKnown := indexOfVersion(u.Target)
	if !isKnown {
		target = len(all) - 1
	}
	oldest := u.oldestRelease(features)
	for i, r := range all[:target] {
		isRunning := i >= oldest
		awaitsFinalizing := features.Level > 0 && r.level >= features.Level
		for _, n := range r.notes {
			isPending := awaitsFinalizing && n.phase >= beforeFinalizing
			if isRunning || isPending {
				notes = append(notes, n)
			}
		}
	}
	return notes
}

// oldestRelease returns an index of releases. The level of a manager stands in for a version without a number.
// A version before the first release gets all notes.
func (u Upgrade) oldestRelease(features api.Features) int {
	versions := slices.Clone(u.Running)
	levels := map[string]int{}
	for _, manager := range features.Nodes {
		if manager.Err == "" {
			versions = append(versions, manager.Version)
			levels[manager.Version] = min(manager.Level, cmp.Or(levels[manager.Version], manager.Level))
		}
	}
	all := releases()
	oldest := len(all)
	for _, version := range versions {
		i, isKnown := indexOfVersion(version)
		if !isKnown {
			i = max(0, slices.IndexFunc(all, func(r release) bool { return r.level == levels[version] }))
		}
		oldest = min(oldest, i)
	}
	return oldest
}

// minorRelease returns X.Y.0 for a version, its patches and its development builds, or nil for other text.
func minorRelease(version string) *semver.Version {
	v, err := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))
	if err != nil {
		return nil
	}
	return semver.New(v.Major(), v.Minor(), 0, "", "")
}

// indexOfVersion finds the last release that is not newer than version.
func indexOfVersion(version string) (index int, isKnown bool) {
	v := minorRelease(version)
	for i, r := range slices.Backward(releases()) {
		if v != nil && !v.LessThan(minorRelease(r.version)) {
			return i, true
		}
	}
	return 0, false
}

// isUnknown reports whether a version is newer than this program's last release.
func isUnknown(version string) bool {
	all := releases()
	v := minorRelease(version)
	return v != nil && v.GreaterThan(minorRelease(all[len(all)-1].version))
}

func write(w io.Writer, notes []note) {
	if len(notes) > 0 {
		fmt.Fprintln(w, "\nUpgrade notes for this cluster")
		writePhases(w, notes, "\n%s:\n", plain)
	}
}

// writePhases writes a list for each phase that has notes.
func writePhases(w io.Writer, notes []note, heading string, format func(markdown string) string) {
	notes = slices.Clone(notes)
	slices.SortStableFunc(notes, func(a, b note) int { return cmp.Compare(a.phase, b.phase) })
	for i, n := range notes {
		if i == 0 || n.phase != notes[i-1].phase {
			fmt.Fprintf(w, heading, n.phase)
		}
		fmt.Fprintln(w, listItem(format(n.text)))
	}
}

var (
	link = lazyregexp.New(`\[([^]]+)]\(([^)]+)\)`)
	// word keeps code on one line, so that it can be copied.
	word = lazyregexp.New("(?:`[^`]*`|\\S)+")
)

// plain replaces the links of a note with their text, and names their pages at its end.
func plain(markdown string) string {
	var text strings.Builder
	text.WriteString(strings.ReplaceAll(link.ReplaceAllString(markdown, "$1"), "**", ""))
	for _, m := range link.FindAllStringSubmatch(markdown, -1) {
		text.WriteString(" See docs/" + m[2])
	}
	return text.String()
}

func listItem(text string) string {
	const width = 120
	lines := []string{"-"}
	for _, next := range word.FindAllString(text, -1) {
		if len(lines[len(lines)-1])+len(next) >= width {
			lines = append(lines, " ")
		}
		lines[len(lines)-1] += " " + next
	}
	return strings.Join(lines, "\n")
}
