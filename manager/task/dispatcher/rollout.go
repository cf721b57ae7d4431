package dispatcher

import (
	"cmp"

	"shoal/api/rollout"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// applyRole takes the endpoint of a task out of ordinary load balancing unless its set has the traffic.
func applyRole(e *assignment.Endpoint, role rollout.Role) {
	if role != rollout.Active {
		e.Candidate = e.Serving && role == rollout.Candidate
		e.Serving = false
		e.Inactive = true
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
