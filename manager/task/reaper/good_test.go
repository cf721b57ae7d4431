package reaper

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCrashLoopKeepsTheLastGoodTask(t *testing.T) {
	type run struct {
		end                    taskstate.State
		took                   time.Duration
		restarts, runningSince uint64
	}
	var (
		replaced    = run{taskstate.Shutdown, 5 * time.Second, 0, 1}
		interrupted = run{taskstate.Shutdown, time.Second, 3, 1}
		neverReady  = run{taskstate.Shutdown, time.Hour, 0, 0}
	)
	crash := func(after time.Duration) run { return run{taskstate.Failed, after, 1, 1} }
	for name, c := range map[string]struct {
		limit  int64
		before [2]run // six crashes and a running task follow
		want   string
	}{
		"a bad update":           {5, [2]run{replaced, replaced}, "15678"},
		"a failed rollback":      {5, [2]run{replaced, interrupted}, "05678"},
		"a probe never passed":   {5, [2]run{replaced, neverReady}, "05678"},
		"a slow crash loop":      {5, [2]run{replaced, crash(time.Minute)}, "05678"},
		"no update":              {5, [2]run{crash(48 * time.Hour), crash(time.Hour)}, "15678"},
		"a young service":        {5, [2]run{crash(3 * time.Minute), crash(time.Minute)}, "05678"},
		"nothing has worked":     {5, [2]run{crash(time.Second), neverReady}, "45678"},
		"the last failure stays": {2, [2]run{replaced, replaced}, "178"},
		"history is turned off":  {1, [2]run{replaced, replaced}, "8"},
	} {
		cluster := limit(c.limit)
		cluster.FeatureLevel = state.Level
		service, _ := statetest.Service("web", 1)
		v := statetest.View(cluster, service, statetest.Node("n1"))
		var slot []*state.Task
		now := time.Now()
		for i, r := range slices.Concat(c.before[:], slices.Repeat([]run{crash(time.Second)}, 6), []run{{end: taskstate.Running}}) {
			task := statetest.Task(strconv.Itoa(i), "web", 1, "n1")
			task.Status = taskstate.Status{State: r.end, ContainerID: "c"}
			task.Desired = min(r.end, taskstate.Shutdown)
			task.Networks = []state.TaskNetwork{{}}
			task.RunningSince = r.runningSince
			task.Restarts.Count = r.restarts
			task.CreatedAt = now
			now = now.Add(r.took)
			task.UpdatedAt = now
			slot = append(slot, task)
			gone := forget(v, slot)
			slot = slices.DeleteFunc(slot, func(t *state.Task) bool { return slices.Contains(gone, t) })
		}
		var left []byte
		for _, task := range slot {
			left = append(left, task.ID...)
		}
		if string(left) != c.want {
			t.Errorf("%s: tasks %s are left, want %s", name, left, c.want)
		}
	}
}
