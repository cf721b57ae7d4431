package worker

import (
	"encoding/json"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

func writerTask(id, service, image string, volumes ...assignment.Volume) assignment.Task {
	spec := &assignment.Spec{ServiceID: service, Task: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: image}}}
	return assignment.Task{ID: id, ServiceID: service, ServiceName: service, Desired: taskstate.Running, Spec: spec, Volumes: volumes}
}

// writersAfterRestart returns the images that a new daemon reports.
func writersAfterRestart(t *testing.T, m memory) (images string) {
	t.Helper()
	m.Managers = []assignment.Manager{{}}
	var read memory
	stored, err := json.Marshal(m)
	if err == nil {
		err = json.Unmarshal(stored, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range newHeld(read).remembered().Writers {
		images += w.Images.Main + " "
	}
	return images
}

func TestTheLastWriterOutlivesItsTasks(t *testing.T) {
	h := newHeld(memory{})
	h.apply(assignment.Down{Full: true, Tasks: []assignment.Task{
		writerTask("first", "db", "db:1", assignment.Volume{}),
		writerTask("second", "db", "db:2", assignment.Volume{}),
		writerTask("rejected", "db", "db:3", assignment.Volume{}),
		writerTask("reader", "report", "report:1", assignment.Volume{ReadOnly: true}),
		writerTask("stateless", "web", "web:1"),
	}})
	for _, id := range []string{"first", "second", "reader", "stateless"} {
		h.setStatus(id, taskstate.Status{State: taskstate.Starting})
	}
	h.setStatus("first", taskstate.Status{State: taskstate.Running})
	h.setStatus("rejected", taskstate.Status{State: taskstate.Rejected})
	h.apply(assignment.Down{Full: true})
	if got := writersAfterRestart(t, h.memory()); got != "db:2 " {
		t.Errorf("the writers have the images %q", got)
	}
}

func TestAnUpgradedWorkerKnowsItsRunningWriters(t *testing.T) {
	task := writerTask("first", "db", "db:1", assignment.Volume{})
	task.Status.State = taskstate.Running
	if got := writersAfterRestart(t, memory{Tasks: []assignment.Task{task}, Specs: []assignment.Spec{*task.Spec}}); got != "db:1 " {
		t.Errorf("the writers have the images %q", got)
	}
}
