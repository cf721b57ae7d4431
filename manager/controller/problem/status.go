package problem

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/notify"
)

// findings returns the lines of "shoal status" for a list: one for each check that has problems.
// They are warnings, because a failed check takes a manager out of service.
func findings(problems []api.Problem) (found []api.Finding) {
	if len(problems) == 0 {
		return []api.Finding{{Check: "problems", Level: api.OK, Detail: "none"}}
	}
	kinds := slices.Concat(clusterKinds(), quorumKinds())
	var checks []string
	byCheck := map[string][]api.Problem{}
	for _, p := range problems {
		check := checkOf(kinds, p)
		if byCheck[check] == nil {
			checks = append(checks, check)
		}
		byCheck[check] = append(byCheck[check], p)
	}
	for _, check := range checks {
		first, others := byCheck[check][0], len(byCheck[check])-1
		f := api.Finding{Check: check, Level: api.Warn, Detail: strings.TrimSuffix(first.Summary+": "+first.Cause, ": "), Remedy: first.Fix}
		if !first.IsFault() {
			f.Level = api.Info
		}
		f.Problems = len(byCheck[check])
		if others > 0 {
			f.Detail += fmt.Sprintf(`; and %d more in "shoal problems"`, others)
		}
		found = append(found, f)
	}
	return found
}

// checkOf follows the object where one kind has had several checks.
func checkOf(kinds []kind, p api.Problem) string {
	switch {
	case p.Kind == notify.DiskFull && p.Object.Type == api.ObjectVolume:
		return "volumes"
	case p.Kind == notify.CertificateExpiring && p.Object.Type == api.ObjectCluster:
		return "root"
	case p.Kind == notify.CertificateExpiring && p.Object.Type == api.ObjectNode:
		return "nodes"
	}
	if i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == p.Kind }); i >= 0 {
		return kinds[i].check
	}
	return "problems"
}

// Status returns the lines of "shoal status" for the caller's list, and the checks that also report when all is well.
func (m *Monitor) Status(rights *access.Rights) []api.Finding {
	found := findings(m.List(rights))
	if rights != nil && !rights.Covers("") {
		return found
	}
	indexOf := func(check string) int {
		return slices.IndexFunc(found, func(f api.Finding) bool { return f.Check == check })
	}
	if m.Report() != nil && indexOf("controllers") < 0 {
		found = append(found, api.Finding{Check: "controllers", Level: api.OK, Detail: "running without lasting errors"})
	}
	backups := backupsFinding(m.config.Store.View(), time.Now())
	switch i := indexOf("backups"); {
	case backups.Detail == "":
	case i < 0:
		found = append(found, backups)
	case found[i].Level != api.Info:
		found[i].Detail += " (" + backups.Detail + ")"
	}
	return found
}
