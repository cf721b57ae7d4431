package format

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/gitspec"
)

// GitSourceRow is a row of `git ls`.
type GitSourceRow struct {
	Stack, URL, Branch, Commit, Subject, Status, Changed, Error, Service string
	LastPoll                                                             string
}

// GitSources is the table of `git ls`.
func GitSources() Table {
	return Table{
		Default: "{{.Stack}}\t{{.Branch}}\t{{.Commit}}\t{{.Status}}\t{{.LastPoll}}\t{{.Changed}}\t{{.Error}}",
		Quiet:   "{{.Stack}}",
		Headers: map[string]string{
			"Stack": "STACK", "URL": "URL", "Branch": "BRANCH", "Commit": "COMMIT", "Subject": "SUBJECT", "Status": "STATUS",
			"Changed": "CHANGED BY HAND", "Error": "ERROR", "Service": "SERVICE", "LastPoll": "LAST POLL",
		},
	}
}

// GitSourceRows returns a row for each source. Its commit is the newest whose files have converged.
func GitSourceRows(sources []gitspec.Source) []GitSourceRow {
	rows := make([]GitSourceRow, len(sources))
	for i, s := range sources {
		commit := s.Live
		if s.Deploy.Outcome == gitspec.Deployed {
			commit = cmp.Or(s.Head, s.Live)
		}
		rows[i] = GitSourceRow{
			Stack: s.Stack, URL: s.URL, Branch: cmp.Or(s.Branch, "(default)"), Commit: commit.Short(), Subject: commit.Subject, Service: s.Service,
			Status: gitStatus(s), Changed: strings.Join(s.Changed, ", "), Error: cmp.Or(s.Failure.Error, s.Deploy.Error),
		}
		if s.Tag != "" {
			rows[i].Branch = "tag " + s.Tag
		}
		if !s.PolledAt.IsZero() {
			rows[i].LastPoll = Ago(s.PolledAt, time.Now())
		}
	}
	return rows
}

func gitStatus(s gitspec.Source) string {
	switch {
	case s.Paused != "":
		return "paused: " + s.Paused
	case s.DryRun:
		return "dry run"
	case s.IsBuilding():
		return "building " + s.Pending.Commit.Short()
	case s.Failure.Commit.Hash != "":
		return "refused " + s.Failure.Commit.Short()
	case s.Failure.Error != "":
		return "failing"
	case s.WaitsFor != "" && s.Deploy.Outcome != gitspec.Deploying:
		return "waits for " + s.WaitsFor
	case s.AwaitsPromotion:
		return "deploying " + s.Deploy.Commit.Short() + ", waits for " + s.WaitsFor
	case s.Deploy.Outcome == "":
		return "starting"
	case s.Deploy.Outcome == gitspec.Deployed:
		return string(gitspec.Deployed)
	}
	return string(s.Deploy.Outcome) + " " + s.Deploy.Commit.Short()
}

// GitSourceWarnings returns those of the last deploy, and what it has left to do.
func GitSourceWarnings(s gitspec.Source) []string {
	warnings := slices.Clone(s.Deploy.Warnings)
	for _, name := range s.Deploy.Orphans {
		warnings = append(warnings, fmt.Sprintf("service %s is no longer in the files, and keeps running: remove it with 'shoal service rm %[1]s'", name))
	}
	if images := s.Deploy.MissingImages; len(images) > 0 {
		warnings = append(warnings, fmt.Sprintf("commit %s is deployed again when a registry has %s", s.Deploy.Commit.Short(), strings.Join(images, " or ")))
	}
	return warnings
}

// WriteGitSource prints the output of `git inspect --pretty`.
func WriteGitSource(w io.Writer, s gitspec.Source) {
	row := GitSourceRows([]gitspec.Source{s})[0]
	lines := [][2]string{
		{"Stack", s.Stack},
		{"URL", s.URL},
		{"Follows", row.Branch},
		{"Interval", s.Interval.String()},
		{"Files", joinAll(s.Files, ", ")},
		{"Env files", joinAll(s.EnvFiles, ", ")},
		{"Profiles", joinAll(s.Profiles, ", ")},
		{"Chart", s.Chart},
		{"Values", joinAll(s.Values, ", ")},
		{"Prune", strconv.FormatBool(s.Prune || s.Chart != "")},
		{"Secret", s.Secret},
		{"Registry secret", s.RegistrySecret},
		{"Age key", strconv.FormatBool(s.HasAgeKey)},
		{"Grants", joinAll(s.Grants, ", ")},
		{"Status", row.Status},
		{"Commit", strings.TrimSpace(row.Commit + " " + row.Subject)},
		{"Last poll", row.LastPoll},
		{"Changed by hand", row.Changed},
		{"Error", row.Error},
	}
	for _, warning := range GitSourceWarnings(s) {
		lines = append(lines, [2]string{"Warning", warning})
	}
	for _, line := range lines {
		if line[1] != "" {
			fmt.Fprintf(w, "%-17s %s\n", line[0]+":", line[1])
		}
	}
}
