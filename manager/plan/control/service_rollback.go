package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// Rollbacks plans the rollbacks of failed updates for the orchestrator.
type Rollbacks struct{}

// UndoUpdate returns s, which has the status of the rollback, to its previous revision. Admission
// cannot refuse that, because the failed version would stay: its errors become warnings in the status.
// Only a change of CSI roles can be refused, which pauses the update.
func (Rollbacks) UndoUpdate(v *state.View, s state.Service) []state.Change {
	isSwarmsRollback := !s.Routed() && s.Spec.UpdateConfig != nil && s.Spec.UpdateConfig.FailureAction != ""
	if !isSwarmsRollback { // that returns to the previous spec, even if it has never worked
		aimAtLastGood(v, &s)
	}
	return undoUpdate(v, v, s)
}

// undoUpdate plans on v, which is base with the changes to other services that are rolled back together with s.
func undoUpdate(base, v *state.View, s state.Service) []state.Change {
	failed := new(s)
	revision := v.UndoUpdate(&s)
	warnings := DropTakenPorts(v, &s)
	warnings = append(warnings, guardService(base, v, &s)...)
	revision.Spec = s.Spec
	proposal := Proposal{Service: s, Run: revision.Run, Known: &revision.Spec, Restored: true, Automatic: true}
	a := &admission{Proposal: proposal, view: v, old: failed}
	for _, r := range a.applicableRules() {
		before := a.Service
		if err := r.check(a); err != nil {
			a.Service = before
			warnings = append(warnings, err.Error())
		}
	}
	s = a.Service
	status := *s.UpdateStatus
	status.Message = update.WithWarnings(status.Message, append(warnings, RollbackWarnings(base, v, &s)...))
	s.UpdateStatus = &status
	history := recordRoutes(v, failed, &s, revision.Run)
	changes := append([]state.Change{state.Put(&s), state.Put(revision)}, history...)
	if err := a.checkDriver(changes); errdefs.IsConflict(err) {
		status.State = swarm.UpdateStatePaused
		status.Message = "update paused, because it has failed and cannot be rolled back: " + err.Error()
		failed.UpdateStatus = &status
		return []state.Change{state.Put(failed)}
	}
	return changes
}

// DropTakenPorts removes the ports that other services publish from s, a copy, and returns a warning
// for each. An automatic rollback could start no task with them.
func DropTakenPorts(v *state.View, s *state.Service) (warnings []string) {
	if s.Spec.EndpointSpec == nil {
		return nil
	}
	endpoint := *s.Spec.EndpointSpec
	endpoint.Ports = nil
	for _, port := range s.Spec.EndpointSpec.Ports {
		if other := portOwner(v, s.ID, port); other != nil {
			warnings = append(warnings, fmt.Sprintf("service %s no longer publishes port %d, which service %s has taken: free it, and publish it again",
				s.Spec.Name, port.PublishedPort, other.Spec.Name))
			continue
		}
		endpoint.Ports = append(endpoint.Ports, port)
	}
	s.Spec.EndpointSpec = &endpoint
	return warnings
}

// portOwner returns another service that keeps this one from publishing a port, or nil.
func portOwner(v *state.View, serviceID string, port swarm.PortConfig) *state.Service {
	conflicts := func(p swarm.PortConfig) bool {
		bothOnHosts := p.PublishMode == swarm.PortConfigPublishModeHost && port.PublishMode == p.PublishMode
		return p.Protocol == port.Protocol && p.PublishedPort == port.PublishedPort && !bothOnHosts
	}
	for other := range v.ServicesOfPort(port.Protocol, port.PublishedPort) {
		if other.ID != serviceID && slices.ContainsFunc(other.Endpoint.Ports, conflicts) {
			return other
		}
	}
	return nil
}

// RollbackWarnings says how s, the result of a rollback, differs from the revision that it restores, and
// which protections of its routes are lost. v differs from before only if other services are rolled back too.
func RollbackWarnings(before, v *state.View, s *state.Service) (warnings []string) {
	if paths := stackspec.RestoredFiles(&s.Spec); len(paths) > 0 {
		warnings = append(warnings, fmt.Sprintf("service %s mounts the restored revision's copy of %s until the next deploy; no file on a node is changed",
			s.Spec.Name, strings.Join(paths, ", ")))
	}
	wanted, _, _ := query.WantedRoutes(v, s) // labels that give no route gave none before either
	for _, reason := range inactiveRoutes(v, s, wanted) {
		warnings = append(warnings, "service "+s.Spec.Name+": "+reason)
	}
	if err := CheckAuthServices(v, s, s.ActiveRoutes); err != nil {
		warnings = append(warnings, fmt.Sprintf("service %s responds with 503: %v", s.Spec.Name, err))
	}
	return append(warnings, protectionWarnings(before, v, s)...)
}
