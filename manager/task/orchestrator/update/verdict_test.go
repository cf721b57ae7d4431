package update

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

func TestAMissedPortCheckDecidesBesideACrash(t *testing.T) {
	closed := Slot{Made: []*state.Task{{
		ID: "closed", Desired: taskstate.Running, Status: taskstate.Status{State: taskstate.Starting, Reason: taskstate.ReasonPortTimeout},
	}}}
	crashed := Slot{Made: []*state.Task{{ID: "crashed", Status: taskstate.Status{State: taskstate.Failed}}}}
	s := &state.Service{}
	s.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating}
	for _, slots := range [][]Slot{{closed, crashed}, {crashed, closed}} {
		if got := Next(s, slots, time.Now()).FailedTask; got != "closed" {
			t.Errorf("task %q has failed the update, want closed", got)
		}
	}
}
