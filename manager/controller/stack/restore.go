package stack

import (
	"fmt"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// VolumePlanner returns a planner of volume operations. The seed is unique.
type VolumePlanner func(v *state.View, seed string, now time.Time) *operation.Planner

// restorePoll is how often a rollback checks the operations that restore its data.
const restorePoll = 100 * time.Millisecond

// restoreData takes a rollback with data from stopped services to restored volumes, and starts the services again.
func restoreData(v *state.View, s *state.Stack, now time.Time, volumes VolumePlanner) outcome {
	if len(s.Restore.Operations) == 0 {
		return startRestores(v, s, now, volumes)
	}
	var failures []string
	for _, id := range s.Restore.Operations {
		switch op := v.VolumeOperation(id); {
		case op == nil:
			failures = append(failures, "the result of volume operation "+id+" is no longer stored")
		case !op.Done:
			return outcome{due: now.Add(restorePoll)}
		case op.Error != "":
			failures = append(failures, "volume "+op.Parts[0].Ref+": "+op.Error)
		}
	}
	if len(failures) > 0 {
		return failRestore(v, s, now, strings.Join(failures, "; "))
	}
	changes, err := control.PlanStackStart(v, s.Name, now)
	if err != nil {
		return failRestore(v, s, now, err.Error())
	}
	next := *s
	next.Restore = nil
	next.Since = now
	return outcome{changes: append(changes, state.Put(&next)), phase: s.Phase, news: "the data was restored"}
}

func startRestores(v *state.View, s *state.Stack, now time.Time, volumes VolumePlanner) outcome {
	if hasRunningTask(v, s.Name) || hasBusyVolume(v, s.Restore) {
		return outcome{due: now.Add(restorePoll)}
	}
	planner := volumes(v, fmt.Sprint(s.Name, v.Index(), now.UnixNano()), now)
	ids, err := planner.RestoreData(s.Restore.Snapshots, state.DataChange{At: now, Stack: s.Name})
	if err != nil {
		return failRestore(v, s, now, err.Error())
	}
	next := *s
	next.Restore = &state.DataRestore{Snapshots: s.Restore.Snapshots, Operations: ids}
	return outcome{changes: append(planner.Changes(), state.Put(&next)), due: now.Add(restorePoll)}
}

// hasRunningTask ignores the nodes that are down: they stop their tasks when they return.
func hasRunningTask(v *state.View, stack string) bool {
	for s := range v.ServicesOfStack(stack) {
		for t := range v.TasksOfService(s.ID) {
			isRunning := t.Status.State == taskstate.Starting || t.Status.State == taskstate.Running
			if isRunning && s.Stopped && !v.NodeGone(t.NodeID) {
				return true
			}
		}
	}
	return false
}

func hasBusyVolume(v *state.View, restore *state.DataRestore) bool {
	for id := range restore.Snapshots {
		if query.Deref(v.PersistentVolume(id)).Operation != "" {
			return true
		}
	}
	return false
}

// failRestore leaves the services stopped, because their version does not match the data.
func failRestore(v *state.View, s *state.Stack, now time.Time, cause string) outcome {
	next := *s
	next.Restore = nil
	next.Rollback = &state.RollbackReport{ChangedAt: query.LastChangeAt(v, s), RestoreFailed: true}
	message := fmt.Sprintf(`cannot restore the data: %s; the services stay stopped: fix the cause and run "shoal rollback --with-data --to %d %s", `+
		`or start them on the data as it is with "shoal stack start %[3]s"`, cause, query.Deref(v.StackRevision(s.Name, s.Revision)).RollbackTo, s.Name)
	out := settle(v, &next, now, stackspec.Failed, stackspec.Failed, message)
	out.failed = true
	return out
}

// dataNote says what has become of the data in the change that s has failed with, or has rolled back. A release says that itself.
func dataNote(v *state.View, s *state.Stack) string {
	if r := v.Release(s.Name); r != nil && !r.Operation.Done() {
		return ""
	}
	return query.JobsNote(s) + query.DataOfStack(v, s.Name, query.LastChangeAt(v, s)).Note()
}
