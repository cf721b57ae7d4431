package replication

import (
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func task(id string, desired, is taskstate.State) *state.Task {
	return statetest.Task(id, "web", 1, "", statetest.Desired(desired), statetest.Observed(is))
}

func TestTheOldestTaskThatWaits(t *testing.T) {
	store := statetest.New(task("t1", taskstate.Running, taskstate.Preparing), task("t2", taskstate.Shutdown, taskstate.Pending))
	later := time.Now().Add(2 * time.Minute) // the store says when they were made
	if waits := oldestWait(store.View(), later); waits != 0 {
		t.Errorf("one waits for %v, want none", waits)
	}
	for _, state := range []taskstate.State{taskstate.New, taskstate.Pending} {
		store.Put(task("t3", taskstate.Running, state))
		if waits := oldestWait(store.View(), later); waits < time.Minute || waits > 2*time.Minute {
			t.Errorf("one that is %v waits for %v, want two minutes", state, waits)
		}
	}
}

func TestTasksAreCountedAsTheyChange(t *testing.T) {
	store, kept := statetest.New(), &tally{}
	check := func(wantDesired, wantRunning int) {
		t.Helper()
		for how, c := range map[string]*tally{"kept up": kept, "anew": {index: 1 << 40}} { // what is ahead of the view counts all
			if desired, running := c.count(store.View()); desired != wantDesired || running != wantRunning {
				t.Errorf("counted %s, %d tasks are to run and %d do, want %d and %d", how, desired, running, wantDesired, wantRunning)
			}
		}
	}
	check(0, 0)
	store.Put(task("t1", taskstate.Running, taskstate.Running), task("t2", taskstate.Running, taskstate.Preparing), statetest.Node("n1"))
	check(2, 1)
	store.Put(task("t2", taskstate.Running, taskstate.Running))
	store.Put(task("t1", taskstate.Shutdown, taskstate.Running))
	check(1, 1)
	store.Apply(state.Delete(state.KindTask, "t2"), state.Delete(state.KindTask, "t1"))
	check(0, 0)
}
