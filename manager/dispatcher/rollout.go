package dispatcher

import (
	"cmp"
	"slices"
	"time"

	"shoal/api/assignment"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/raftstore/state"
)

// applyRole takes the endpoint of a task out of ordinary load balancing unless its set has the traffic.
func applyRole(e *assignment.Endpoint, role rollout.Role) {
	if role != rollout.Active {
		e.Serving, e.Candidate, e.Inactive = false, e.Serving && role == rollout.Candidate, true
	}
}

// rolesLocked resends the tasks whose role has changed with their service, so that a switch is one message.
func (h *hub) rolesLocked(older, newer *state.Service) {
	if (older == nil || older.Rollout == nil) && (newer == nil || newer.Rollout == nil) {
		return
	}
	for t := range h.view.TasksOfService(cmp.Or(older, newer).ID) {
		if present(t) && older.RoleOf(t) != newer.RoleOf(t) {
			h.each(h.view.TaskOnMesh(t), networksOfTask(h.view, t), func(s *session) { touch(&s.mail.fabric.endpoints, t.ID) })
		}
	}
}

// withPortProbe keeps the new tasks of an update starting until they listen on the port of their first route, unless
// they have probes. Otherwise, all traffic could be switched to tasks that refuse it. Only workers of version 1.0.0 need that.
func withPortProbe(spec assignment.Spec, s *state.Service, n *state.Node) assignment.Spec {
	if s == nil || s.Rollout.RoleOf(spec.Revision) != rollout.Candidate {
		return spec
	}
	if n != nil && slices.Contains(n.Capabilities, assignment.CapabilityPortCheck) {
		return spec
	}
	run, first := *cmp.Or(spec.Run, &runspec.Spec{}), slices.IndexFunc(s.ActiveRoutes, func(r ingress.Route) bool { return r.Port != 0 })
	if run.Probes == nil && first >= 0 {
		const period, limit = time.Second, time.Hour
		probe := runspec.Probe{TCP: &runspec.TCPProbe{Port: s.ActiveRoutes[first].Port}, Period: period, FailureThreshold: int(limit / period)}
		run.Probes, spec.Run = &runspec.Probes{Startup: &probe}, &run
	}
	return spec
}
