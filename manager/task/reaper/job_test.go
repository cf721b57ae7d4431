package reaper

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestRunsKeepTheirRevisionAndTasks(t *testing.T) {
	s, _ := statetest.Service("job", 1)
	s.Revision = keepRevisions + 3
	objects := []state.Object{
		s, statetest.Node("n1"),
		&state.JobRun{ID: "a", ServiceID: "job", Number: 1, Revision: 1, Status: jobspec.Status{State: jobspec.Skipped}},
		&state.JobRun{ID: "b", ServiceID: "job", Number: 2, Revision: 2, Status: jobspec.Status{State: jobspec.Queued}},
		&state.JobRun{ID: "c", ServiceID: "job", Number: 3, Revision: 3, Status: jobspec.Status{State: jobspec.Failed}},
	}
	for n := range s.Revision {
		task := statetest.Task(fmt.Sprint("t", n), "job", 0, "n1", statetest.Observed(taskstate.Failed), statetest.Desired(taskstate.Shutdown))
		task.Revision, task.JobIteration = 3, &swarm.Version{Index: 3}
		objects = append(objects, task, &state.Revision{ServiceID: "job", Number: n + 1})
	}
	store := statetest.New(objects...)
	store.Apply(append(planRevisions(store.View(), "job"), planTasks(store.View(), place{"job", 0})...)...)
	v := store.View()
	if v.Revision("job", 1) != nil || v.Revision("job", 2) == nil || v.Revision("job", 3) == nil || v.Task("t0") == nil {
		t.Errorf("revisions %v, %v and %v; task %v", v.Revision("job", 1), v.Revision("job", 2), v.Revision("job", 3), v.Task("t0"))
	}
}
