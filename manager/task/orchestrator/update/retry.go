package update

import (
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

func retriesOf(s *state.Service) uint64 {
	if s.Scheduling == nil {
		return 0
	}
	return uint64(max(s.Scheduling.UpdateRetries, 0)) //nolint:gosec // not negative
}

// withoutRetried omits the failed tasks of a slot that have a retry left, and that have a
// replacement or may still get one.
func withoutRetried(made []*state.Task, retries uint64) []*state.Task {
	if retries == 0 {
		return made
	}
	var kept []*state.Task
	for i, t := range made {
		replaced := i < len(made)-1 || t.Desired <= taskstate.Running
		if t.Status.State != taskstate.Failed || t.Restarts.Count >= retries || t.Status.CrashLoop || !replaced {
			kept = append(kept, t)
		}
	}
	return kept
}
