package worker

import (
	"testing"

	"shoal/core/assignment"
)

func TestRememberedTasksSayWhichHadNoTraffic(t *testing.T) {
	h := newHeld(memory{
		Managers: []assignment.Manager{{NodeID: "m1"}},
		Tasks:    []assignment.Task{{ID: "active"}, {ID: "candidate"}, {ID: "without a network"}},
		Fabric:   &assignment.Known{Endpoints: map[string]assignment.Endpoint{"active": {Serving: true}, "candidate": {Inactive: true}}},
	})
	tasks := h.remembered().Tasks
	if len(tasks) != 3 {
		t.Fatalf("got %+v", tasks)
	}
	for _, task := range tasks {
		if task.Inactive != (task.ID == "candidate") {
			t.Errorf("task %q: Inactive is %t", task.ID, task.Inactive)
		}
	}
}
