package dispatcher

import (
	"reflect"
	"slices"
	"time"

	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// isReplacement reports whether a starting task takes over from one that has run, with the same data.
// In a first start, a health check can pass while a database is still being initialized.
func isReplacement(v *state.View, t *state.Task) bool {
	isStarting := t.Desired == taskstate.Ready || t.Desired == taskstate.Running
	if !isStarting || t.Status.State >= taskstate.Running || t.JobIteration != nil {
		return false
	}
	if len(t.Volumes) == 0 && v.Service(t.ServiceID).RoleOf(t) == rollout.Candidate {
		return true
	}
	candidates := v.TasksOfSlot(t.ServiceID, t.Slot)
	if t.Slot == 0 { // the tasks of a global service on all nodes have this slot
		candidates = v.TasksOfNode(t.NodeID)
	}
	for earlier := range candidates {
		isSameReplica := earlier.ServiceID == t.ServiceID && earlier.Slot == t.Slot
		if isSameReplica && hasRun(earlier) && mountsAll(earlier, t.Volumes) {
			return true
		}
	}
	return false
}

// hasRun is exact only for a task with networks. Otherwise one that was stopped counts, and one that has failed does not.
func hasRun(t *state.Task) bool {
	if len(t.Networks) == 0 {
		return hasServed(t)
	}
	return t.RunningSince != 0 || t.Status.State == taskstate.Running
}

func mountsAll(t *state.Task, volumes []state.TaskVolume) bool {
	for _, wanted := range volumes {
		if !slices.ContainsFunc(t.Volumes, func(had state.TaskVolume) bool { return had.VolumeID == wanted.VolumeID }) {
			return false
		}
	}
	return true
}

// steadySince keeps the engine's confirmation of an early health check, a count of kills and the update order from
// restarting the monitor period. isChanged says that an earlier status of the same batch has changed t.
func steadySince(t *state.Task, next taskstate.Status, isChanged bool) time.Time {
	hasNews := t.Status.Provisional || t.Status.OOMKills != next.OOMKills || t.Status.UpdateLast != next.UpdateLast
	if !hasNews && t.SteadySince.IsZero() {
		return time.Time{}
	}
	confirmed := t.Status
	confirmed.Provisional = false
	confirmed.OOMKills = next.OOMKills
	confirmed.UpdateLast = next.UpdateLast
	switch {
	case !reflect.DeepEqual(confirmed, next):
		return time.Time{}
	case hasNews && !isChanged:
		return t.ChangedAt()
	}
	return t.SteadySince
}
