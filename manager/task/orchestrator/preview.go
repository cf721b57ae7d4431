package orchestrator

import (
	"time"

	"shoal/raftstore/state"
)

// Preview returns what Run would change for a service now, and when time alone
// calls for another look; zero: never. Plans that are only told are made with it.
func Preview(v *state.View, serviceID string, now time.Time, newID func() string) ([]state.Change, time.Time) {
	p := newPlanner(v, serviceID, now)
	p.newID = newID
	p.budget = chunk - slack
	p.isPreview = true
	out := p.plan(serviceID)
	return out.changes, out.due
}

// StopsFirst reports whether a volume, an address or an identity rules out start-first for s.
func StopsFirst(v *state.View, s *state.Service) bool {
	return (&planner{view: v, svc: s}).exclusive(s.Revision)
}

// StartsFirstOn reports whether the tasks of s that leave a node run until their replacements do.
func StartsFirstOn(v *state.View, s *state.Service, n *state.Node) bool {
	return (&planner{view: v, svc: s}).startsFirst(&state.Task{NodeID: n.ID, Revision: s.Revision})
}
