package events

import (
	"maps"
	"testing"
	"time"

	"github.com/docker/docker/api/types/events"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestJobEventsReportChangesOfState(t *testing.T) {
	s, _ := statetest.Service("s1", 0)
	s.Spec.Name = "report"
	v, at := statetest.View(s), time.Date(2025, 6, 1, 2, 0, 0, 0, time.UTC)
	running := &state.JobRun{ID: "r1", ServiceID: "s1", Trigger: jobspec.BySchedule, ScheduledAt: at, Status: jobspec.Status{State: jobspec.Running}}
	failed := *running
	failed.Status = jobspec.Status{State: jobspec.Failed, ExitCode: new(3)}
	for _, tc := range []struct {
		change state.Event
		action events.Action
		want   map[string]string
	}{
		{state.Event{New: running}, events.ActionCreate, map[string]string{"state": "running"}},
		{state.Event{Old: running, New: &failed}, events.ActionUpdate, map[string]string{"state": "failed", "exitCode": "3"}},
	} {
		maps.Copy(tc.want, map[string]string{"name": "report", "service": "s1", "trigger": "schedule", "scheduled": "2025-06-01T02:00:00Z"})
		m, ok := message(v, tc.change, at)
		if !ok || m.Type != "job" || m.Action != tc.action || m.Actor.ID != "r1" || !maps.Equal(m.Actor.Attributes, tc.want) {
			t.Errorf("event %+v; want %s with %v", m, tc.action, tc.want)
		}
	}
	for _, change := range []state.Event{{Old: running, New: running}, {Old: &failed}} {
		if m, ok := message(v, change, at); ok {
			t.Errorf("event without a change of state: %+v", m)
		}
	}
}
