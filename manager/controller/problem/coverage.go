package problem

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/internal/text/shellword"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// maxNamedVolumes limits the names in the cause of a problem.
const maxNamedVolumes = 5

// uncoveredByStack returns the sorted names of the data without a backup schedule, unless a user has accepted that.
func uncoveredByStack(v *state.View) (names map[string][]string, accepted int) {
	names = map[string][]string{}
	for _, data := range query.UncoveredData(v) {
		stack, _ := rbac.StackOf(v, data.Owner)
		if query.AcceptsNoBackup(v, stack) {
			accepted++
			continue
		}
		names[stack] = append(names[stack], data.Name)
	}
	for stack, list := range names {
		names[stack] = slices.Compact(slices.Sorted(slices.Values(list)))
	}
	return names, accepted
}

// missingBackups finds the stacks that have data without a backup schedule.
func missingBackups(f facts) (found []condition) {
	if !f.view.HasLevel(query.DefaultBackupLevel) { // the previous release would take it for a fault
		return nil
	}
	byStack, _ := uncoveredByStack(f.view)
	for stack, names := range byStack {
		found = append(found, missingBackup(f.view, stack, names))
	}
	return found
}

func missingBackup(v *state.View, stack string, names []string) condition {
	c := condition{key: "no-backup/" + stack, stack: stack, object: api.ProblemObject{Type: api.ObjectStack, Name: stack}}
	c.summary = "stack " + stack + " has data without a backup"
	accept := "shoal volume settings --accept-no-backup " + shellword.Quote(stack)
	if stack == "" {
		c.object = api.ProblemObject{Type: api.ObjectRepository, Name: "volumes"}
		c.summary = "data outside stacks has no backup"
		accept = "shoal volume settings --accept-no-backup " + shellword.Quote(volumespec.AllStacks)
	}
	list := strings.Join(names[:min(len(names), maxNamedVolumes)], ", ")
	if others := len(names) - maxNamedVolumes; others > 0 {
		list += fmt.Sprintf(" and %d more", others)
	}
	switch {
	case query.DefaultRepository(v) == "":
		c.cause = "no repository is stored for " + list
		c.fix = "shoal backup setup URL # or accept it: " + accept
	case !v.HasLevel(query.DefaultBackupLevel):
		c.cause = "no schedule covers " + list
		c.fix = "shoal cluster finalize # starts the backups of all volumes"
	default:
		c.cause = "shoal cannot copy " + list + ": it copies volumes and bind directories, but not single files, paths in /etc, or the storage of plugins and servers"
		c.fix = accept + " # once other tools back it up"
	}
	return c
}

// backupsFinding is the line of "shoal status" while no problem with backups is listed. It is ok only
// if all data has a backup or is accepted without one, and has no Detail if nothing is or should be backed up.
func backupsFinding(v *state.View, now time.Time) api.Finding {
	f := api.Finding{Check: "backups", Level: api.OK}
	var last, verified []time.Time
	for _, s := range query.BackupSubjects(v) {
		last = append(last, s.Record.Last.TakenAt)
		verified = append(verified, s.Record.Verified.TakenAt)
	}
	var details []string
	if len(last) > 0 {
		details = append(details, fmt.Sprintf("%d scheduled; last backup %s, last verified backup %s", len(last), oldestAge(last, now), oldestAge(verified, now)))
	}
	if slices.ContainsFunc(last, time.Time.IsZero) {
		f.Level = api.Info
	}
	uncovered, accepted := uncoveredByStack(v)
	if accepted > 0 && len(last) > 0 {
		details = append(details, fmt.Sprintf("%d accepted without a backup", accepted))
	}
	if len(uncovered) > 0 {
		stack := slices.Min(slices.Collect(maps.Keys(uncovered)))
		c := missingBackup(v, stack, uncovered[stack])
		f.Level = api.Info
		f.Remedy = c.fix
		details = append(details, c.summary)
	}
	f.Detail = strings.Join(details, "; ")
	return f
}

func oldestAge(times []time.Time, now time.Time) string {
	oldest := slices.MinFunc(times, time.Time.Compare)
	if oldest.IsZero() {
		return "pending"
	}
	return "at most " + max(now.Sub(oldest), 0).Round(time.Second).String() + " old"
}
