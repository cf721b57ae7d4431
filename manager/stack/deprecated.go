package stack

import (
	"time"

	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Judge has moved.
//
// Deprecated: use [query.Judge].
func Judge(v *state.View, s *state.Service, now time.Time) (stackspec.Progress, time.Time) {
	return query.Judge(v, s, now)
}

// UpdateFailed has moved.
//
// Deprecated: use [query.UpdateFailed].
func UpdateFailed(s *state.Service) string {
	return query.UpdateFailed(s)
}
