package events

import (
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestReadinessEvents(t *testing.T) {
	s, r := statetest.Service("web", 1)
	v := statetest.View(s, r)
	task := func(observed taskstate.State, notReady string) *state.Task {
		return statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status = taskstate.Status{State: observed, NotReady: notReady} })
	}
	ready, failing := task(taskstate.Running, ""), task(taskstate.Running, "status 503")
	for _, tc := range []struct {
		change         state.Event
		ready, message string
	}{
		{state.Event{Old: ready, New: failing}, "false", "status 503"},
		{state.Event{Old: failing, New: ready}, "true", ""},
		{change: state.Event{Old: task(taskstate.Starting, ""), New: ready}},
		{change: state.Event{Old: ready, New: task(taskstate.Failed, "")}},
		{change: state.Event{Old: failing, New: failing}},
		{change: state.Event{Old: failing}},
	} {
		m, ok := message(v, tc.change, time.Time{})
		if a := m.Actor.Attributes; ok != (tc.ready != "") || a["ready"] != tc.ready || a["message"] != tc.message || ok && a["name"] != s.Spec.Name {
			t.Errorf("event %+v (%v), want ready=%q message=%q", m, ok, tc.ready, tc.message)
		}
	}
}
