package notifier

import (
	"slices"
	"time"

	"shoal/api/notify"
	"shoal/internal/taskstate"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

const (
	// serviceGrace is longer than rescheduling or a failover takes.
	serviceGrace = time.Minute
	// volumeGrace applies while a move or a restore keeps the tasks stopped.
	volumeGrace = 2 * time.Hour
)

func serviceConditions(v *state.View, now time.Time) (found []condition) {
	for s := range v.Services() {
		switch {
		case s.OneOff != nil:
		case query.IsJob(s.Spec.Mode):
			found = append(found, jobConditions(v, s, now)...)
		default:
			found = append(found, replicaConditions(v, s, now)...)
		}
	}
	return found
}

func jobConditions(v *state.View, s *state.Service, now time.Time) []condition {
	name := s.Spec.Name
	c := condition{
		kind: notify.JobFailed, key: "job/" + s.ID, name: name, summary: "job " + name + " failed",
		cause: query.JobFailure(v, s, now), fix: "shoal service failures --logs " + name, why: s.ID,
	}
	if c.cause == "" { // only a success ends the problem, not another attempt
		counts := query.Deref(v.FailureCount(s.ID))
		if !counts.Last.At.After(counts.LastSuccess) {
			return nil
		}
		c.keepOnly = true
	}
	return []condition{c}
}

func replicaConditions(v *state.View, s *state.Service, now time.Time) (found []condition) {
	name, key := s.Spec.Name, "service/"+s.ID
	summary := query.FailureSummary(v, s, now)
	if summary.Crashing {
		c := condition{
			kind: notify.ServiceCrashing, key: key, name: name, summary: "service " + name + " is crashing",
			cause: summary.Last.Message, fix: "shoal service failures --logs " + name, why: s.ID,
		}
		if s.Spec.Mode.Replicated != nil && s.Replicas() == 1 { // crashing and being down are then one problem
			return []condition{c}
		}
		c.key += "/crashing"
		found = append(found, c)
	}
	if isDown(v, s, now) {
		c := condition{
			kind: notify.ServiceDown, key: key, name: name, summary: "service " + name + " is down",
			fix: "shoal why " + name, why: s.ID, grace: downGrace(v, s, now),
		}
		if now.Sub(summary.Last.At) < 2*serviceGrace {
			c.cause = summary.Last.Message
		}
		found = append(found, c)
	}
	return found
}

// isDown reports whether a service should have a ready task and has none.
func isDown(v *state.View, s *state.Service, now time.Time) bool {
	if s.Spec.Mode.Replicated != nil && s.Replicas() == 0 {
		return false
	}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.Available() && !v.NodeGone(t.NodeID) {
			return false
		}
	}
	progress, _ := query.Judge(v, s, now) // tasks that have finished their work count as converged
	return !progress.Converged && (progress.Desired > 0 || progress.Failed)
}

// downGrace is longer while a service is down for an ordinary reason.
func downGrace(v *state.View, s *state.Service, now time.Time) time.Duration {
	grace := serviceGrace
	var lastPlaced *state.Task
	for t := range v.TasksOfService(s.ID) {
		if slices.ContainsFunc(t.Volumes, func(m state.TaskVolume) bool { return query.Deref(v.PersistentVolume(m.VolumeID)).Held }) {
			return volumeGrace
		}
		if t.NodeID != "" && (lastPlaced == nil || t.CreatedAt.After(lastPlaced.CreatedAt)) {
			lastPlaced = t
		}
		if starting(v, t, now) {
			grace = plannedGrace
		}
	}
	if lastPlaced != nil && inMaintenance(v.Node(lastPlaced.NodeID)) {
		return plannedGrace
	}
	return grace
}

// starting reports whether a new task is pulling its image, or waits for a dependency or its first probe.
func starting(v *state.View, t *state.Task, now time.Time) bool {
	wanted := t.Desired <= taskstate.Running && !t.Status.State.Terminal() && (t.NodeID == "" || !v.NodeGone(t.NodeID))
	waits := t.Desired == taskstate.Ready && t.Status.Cause() == taskstate.NoReason
	return wanted && t.Restarts.Quick == 0 && (t.Status.Err == "" || waits) && now.Sub(t.CreatedAt) < plannedGrace
}
