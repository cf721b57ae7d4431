package update

import (
	"strings"

	"shoal/raftstore/state"
)

// failureCause precedes the ID of a task in the message of an update status, as in Swarm.
const failureCause = " due to failure or early termination of task "

// FailedTask returns the ID of the task whose failure has paused or rolled back an update, or "".
func FailedTask(s *state.Service) string {
	if s.UpdateStatus == nil {
		return ""
	}
	if s.UpdateFailedTask != "" {
		return s.UpdateFailedTask
	}
	// A status that was stored below state.LevelFailedTask has the ID only in its message.
	_, rest, _ := strings.Cut(s.UpdateStatus.Message, failureCause)
	if end := strings.IndexAny(rest, " ;"); end >= 0 {
		return rest[:end]
	}
	return rest
}
