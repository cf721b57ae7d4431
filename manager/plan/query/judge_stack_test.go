package query

import (
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestJudgeWithinAStack(t *testing.T) {
	const failed, waits, converged = "failed", "waits", "converged"
	exited := func(s taskstate.State, err string) *state.Task {
		return statetest.Task("old", "web", 1, "n1", statetest.Desired(taskstate.Shutdown), func(t *state.Task) { t.Status.State, t.Status.Err = s, err })
	}
	next := func(node string, quick int) *state.Task {
		return statetest.Task("new", "web", 1, node, statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Ready), func(t *state.Task) { t.Restarts.Quick = quick })
	}
	db := func(s taskstate.State, restarts uint64) *state.Task {
		return statetest.Task("db1", "db", 1, "n1", statetest.Observed(s), func(t *state.Task) { t.Restarts.Count = restarts })
	}
	running := statetest.Task("new", "web", 1, "n1", statetest.Observed(taskstate.Running))
	broken := &state.Problem{Problem: api.Problem{ID: "path/n1", Kind: notify.PathBroken, Summary: "traffic is lost"}}
	broken.Problem.Object.ID = "n1"
	crashed := exited(taskstate.Failed, "exit 1")
	rejected := statetest.Task("new", "web", 1, "n1", func(t *state.Task) { t.Status.State, t.Status.Err = taskstate.Rejected, "no such image" })
	for name, c := range map[string]struct {
		tasks         []state.Object
		want, message string
	}{
		"crash loop":              {[]state.Object{crashed, next("n1", 4)}, failed, "exit 1"},
		"an untried node":         {[]state.Object{crashed, next("n2", 4)}, waits, "exit 1"},
		"too many nodes":          {[]state.Object{crashed, next("n2", 5)}, failed, "exit 1"},
		"a peer is starting":      {[]state.Object{crashed, next("n1", 6), db(taskstate.Starting, 0)}, waits, "waiting for service db to start"},
		"a peer has just started": {[]state.Object{crashed, next("n1", 6), db(taskstate.Running, 0)}, waits, "exit 1"},
		"a peer fails too":        {[]state.Object{crashed, next("n1", 6), db(taskstate.Starting, 3)}, failed, "exit 1"},
		"one-shot":                {[]state.Object{exited(taskstate.Complete, ""), next("n1", 0)}, converged, `set restart: "no"`},
		"broken network":          {[]state.Object{running, broken}, converged, "traffic is lost"},
		"never started":           {[]state.Object{rejected}, waits, "0 of 1 tasks running; no such image"},
	} {
		web, webRevision := statetest.Service("web", 1, statetest.InStack("app"))
		web.DependsOn = []api.Dependency{{Service: "db", Condition: api.Started}}
		peer, peerRevision := statetest.Service("db", 1, statetest.InStack("app"))
		p, _ := judgedAfter(time.Minute, append(c.tasks, statetest.Node("n2"), web, webRevision, peer, peerRevision)...)
		if p.Failed != (c.want == failed) || p.Converged != (c.want == converged) || !strings.Contains(p.Message, c.message) {
			t.Errorf("%s: %+v, want %s with %q", name, p, c.want, c.message)
		}
	}
}
