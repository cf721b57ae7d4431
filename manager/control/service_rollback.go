package control

import (
	"fmt"
	"strings"

	"shoal/api/stackspec"
	"shoal/manager/orchestrator/update"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Rollbacks plans the rollbacks of failed updates for the orchestrator.
type Rollbacks struct{}

// UndoUpdate returns s, which has the status of the rollback, to its previous revision. Admission
// cannot refuse that, because the failed version would stay: its errors become warnings in the status.
func (Rollbacks) UndoUpdate(v *state.View, s state.Service) []state.Change {
	failed := new(s)
	revision := v.UndoUpdate(&s)
	proposal := Proposal{Service: s, Run: revision.Run, Known: &revision.Spec, Restored: true, Automatic: true}
	a := &admission{Proposal: proposal, view: v, old: failed}
	var warnings []string
	for _, r := range a.applicableRules() {
		before := a.Service
		if err := r.check(a); err != nil {
			a.Service = before
			warnings = append(warnings, err.Error())
		}
	}
	s = a.Service
	status := *s.UpdateStatus
	status.Message = update.WithWarnings(status.Message, append(warnings, RollbackWarnings(v, &s)...))
	s.UpdateStatus = &status
	history := recordRoutes(v, failed, &s, revision.Run)
	return append([]state.Change{state.Put(&s), state.Put(revision)}, history...)
}

// RollbackWarnings says how s, the result of a rollback, differs from the revision that it restores.
func RollbackWarnings(v *state.View, s *state.Service) (warnings []string) {
	if paths := stackspec.RestoredFiles(&s.Spec); len(paths) > 0 {
		warnings = append(warnings, fmt.Sprintf("service %s mounts the restored revision's copy of %s until the next deploy; no file on a node is changed",
			s.Spec.Name, strings.Join(paths, ", ")))
	}
	wanted, _, _ := query.WantedRoutes(v, s) // labels that give no route gave none before either
	for _, reason := range inactiveRoutes(v, s, wanted) {
		warnings = append(warnings, "service "+s.Spec.Name+": "+reason)
	}
	return warnings
}
