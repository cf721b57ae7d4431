package stack

import (
	"time"

	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Judge calls [query.Judge].
func Judge(v *state.View, s *state.Service, now time.Time) (stackspec.Progress, time.Time) {
	return query.Judge(v, s, now)
}

// UpdateFailed calls [query.UpdateFailed].
func UpdateFailed(s *state.Service) string {
	return query.UpdateFailed(s)
}
