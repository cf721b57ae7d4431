package reaper

import (
	"time"

	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/restart"
	"shoal/raftstore/state"
)

// stableRun is how long a task must have run for its end not to be part of a crash loop.
const stableRun = 10 * time.Minute

// lastGood returns the ended task whose log a crash loop must not delete, or nil: the last
// stable one, or else the one that ran longest. tasks are those of one slot, oldest first.
func lastGood(tasks []*state.Task) (good *state.Task) {
	best := restart.QuickRun
	for _, t := range tasks {
		if !over(t) || !mayHaveServed(t) {
			continue
		}
		if score := stability(t); score >= best {
			good = t
			best = score
		}
	}
	return good
}

// mayHaveServed excludes jobs, and tasks that are known never to have become ready.
func mayHaveServed(t *state.Task) bool {
	wasNeverReady := t.RunningSince == 0 && len(t.Networks) > 0
	return t.JobIteration == nil && t.Status.ContainerID != "" && !wasNeverReady
}

// stability is how long t ran, up to stableRun. A task that was stopped counts as stable, unless it had only just been restarted.
func stability(t *state.Task) time.Duration {
	ran := min(t.UpdatedAt.Sub(t.CreatedAt), t.UpdatedAt.Sub(t.StartAfter))
	wasRestarting := t.Restarts.Count > 0 && ran < time.Minute
	if t.Status.State == taskstate.Shutdown && !wasRestarting {
		return stableRun
	}
	return min(ran, stableRun)
}
