package events

import (
	"strconv"
	"time"

	"shoal/raftstore/state"
)

// runChanges adds the attributes of a run, and reports whether its state changed.
func runChanges(attributes map[string]string, v *state.View, c state.Event) bool {
	old, _ := c.Old.(*state.JobRun)
	r, _ := c.New.(*state.JobRun)
	if r == nil || old != nil && old.Status.State == r.Status.State {
		return false
	}
	if s := v.Service(r.ServiceID); s != nil {
		attributes["name"] = s.Spec.Name
	}
	attributes["service"], attributes["trigger"], attributes["state"] = r.ServiceID, string(r.Trigger), string(r.Status.State)
	if !r.ScheduledAt.IsZero() {
		attributes["scheduled"] = r.ScheduledAt.Format(time.RFC3339)
	}
	if code := r.Status.ExitCode; code != nil {
		attributes["exitCode"] = strconv.Itoa(*code)
	}
	return true
}
