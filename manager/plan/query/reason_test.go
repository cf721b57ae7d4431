package query

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestClientsGetReasonsWhateverTheWording(t *testing.T) {
	for name, status := range map[string]taskstate.Status{
		"nothing wrong": {State: taskstate.Running, Message: "started"},
		"closed port":   {State: taskstate.Starting, Reason: taskstate.ReasonPortClosed, Message: "reworded"},
		"port timeout":  {State: taskstate.Running, Reason: taskstate.ReasonPortTimeout, Message: "reworded"},
		"not ready":     {State: taskstate.Running, NotReady: "status 503"},
	} {
		task := statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status = status })
		s, revision := statetest.Service("web", 1)
		v := statetest.View(statetest.Node("n1"), s, revision, task)
		shown := NewTaskJoin(v).Show(v.Task("t1"))
		if _, isPlain := shown.(*swarm.Task); isPlain != (name == "nothing wrong") {
			t.Errorf("%s: shown as %T", name, shown)
		}
		body, err := json.Marshal(shown)
		if err != nil {
			t.Fatal(err)
		}
		var received api.Task
		if err := json.Unmarshal(body, &received); err != nil {
			t.Fatal(err)
		}
		received.Status.Err = "reworded"
		if got := converge.ExtendedTaskOf(received); got.Reason != status.Reason || got.NotReady != status.NotReady {
			t.Errorf("%s: reason %d and NotReady %q from %s", name, got.Reason, got.NotReady, body)
		}
	}
}

func TestFailedUpdateHasTheErrorOfItsTask(t *testing.T) {
	const cause = "update paused due to failure or early termination of task "
	for _, c := range []struct {
		message, stored string
		hasError        bool
	}{
		{message: "reworded", stored: "t1", hasError: true},
		{message: cause + "t1", hasError: true},
		{message: cause + "t1; warning: route skipped", hasError: true},
		{message: cause + "gone"},
		{message: "update paused by the user"},
	} {
		s, revision := statetest.Service("web", 1)
		s.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStatePaused, Message: c.message}
		s.UpdateFailedTask = c.stored
		p, _ := judgedAfter(0, s, revision, statetest.Task("t1", "web", 1, "n1", func(t *state.Task) {
			t.Status = taskstate.Status{State: taskstate.Failed, Err: "exit 3"}
		}))
		if !p.Failed || strings.HasSuffix(p.Message, ": exit 3") != c.hasError {
			t.Errorf("%q: %+v", c.message, p)
		}
	}
}
