package orchestrator

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// on has the service in a list of objects depend on db.
func on(condition string, objs []state.Object) []state.Object {
	s := *objs[len(objs)-1].(*state.Service)
	s.DependsOn = []api.Dependency{{Service: "db", Condition: condition}}
	objs[len(objs)-1] = &s
	return append(objs, statetest.Node("n1"), statetest.Node("n2"))
}

func TestPlanWaitsForDependencies(t *testing.T) {
	observed, desired := statetest.Observed, statetest.Desired
	service, revision := statetest.Service("db", 1)
	runs := []state.Object{service, revision, statetest.Task("db1", "db", 1, "n1")}
	waits := []state.Object{service, revision, statetest.Task("db1", "db", 1, "n1", observed(taskstate.Starting))}
	with := func(objs, db []state.Object, tasks ...state.Object) []state.Object {
		return append(append(objs, db...), tasks...)
	}
	next := task("b", 1, "n2", rev(2), desired(taskstate.Ready), observed(taskstate.Ready))
	for name, c := range map[string]struct {
		objs []state.Object
		want string
	}{
		"a new task is prepared":        {with(on(api.Healthy, svc(2)), waits), "1 - r1 ready/pending; 2 - r1 ready/pending"},
		"there is no such service":      {on(api.Healthy, svc(1)), "1 - r1 ready/pending"},
		"and starts when it may":        {with(on(api.Healthy, svc(1)), runs, task("a", 1, "n1", desired(taskstate.Ready), observed(taskstate.Ready))), "1 n1 r1 running/ready"},
		"at once if nothing is missing": {with(on(api.Healthy, svc(1)), runs), "1 - r1 running/pending"},
		"one that runs goes on":         {with(on(api.Healthy, svc(1)), waits, task("a", 1, "n1")), "1 n1 r1 running/running"},
		"one that fails waits": {with(on(api.Healthy, svc(1, func(s *swarm.ServiceSpec) {
			s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Delay: new(time.Duration)}
		})), waits, task("a", 1, "n1", rev(2), observed(taskstate.Failed))), "1 - r2 ready/pending; 1 n1 r2 shutdown/failed"},
		"a global one waits on each node": {with(on(api.Started, svc(1, statetest.Global)), waits), "0 n1 r2 ready/pending; 0 n2 r2 ready/pending"},
		"a job waits":                     {with(on(api.Healthy, reversed(jobOf(runs1(), 0))), waits), "0 - r1 ready/pending"},

		"an update leaves the old one":           {with(on(api.Healthy, svc(1, image("web:2"))), waits, task("a", 1, "n1"), next, updating()), "1 n1 r1 running/running; 1 n2 r2 ready/ready"},
		"until the new one may start":            {with(on(api.Healthy, svc(1, image("web:2"))), runs, task("a", 1, "n1"), next, updating()), "1 n1 r1 shutdown/running; 1 n2 r2 ready/ready"},
		"start-first, too":                       {with(on(api.Healthy, svc(1, both(image("web:2"), startFirst))), waits, task("a", 1, "n1")), "1 - r2 ready/pending; 1 n1 r1 running/running"},
		"and starts it then":                     {with(on(api.Healthy, svc(1, both(image("web:2"), startFirst))), runs, task("a", 1, "n1"), next, updating()), "1 n1 r1 running/running; 1 n2 r2 running/ready"},
		"a drained node's successor is prepared": {with(on(api.Healthy, svc(1, startFirst)), waits, statetest.Node("n1", statetest.Drained), task("a", 1, "n1", rev(2))), "1 - r2 ready/pending; 1 n1 r2 running/running"},
	} {
		t.Run(name, func(t *testing.T) {
			store := statetest.New(prepareWeb(c.objs)...)
			settle(t, store, "web")
			if diff := cmp.Diff(c.want, strings.Join(describe(store.View(), "web"), "; ")); diff != "" {
				t.Errorf("tasks (-want +got):\n%s", diff)
			}
		})
	}
}

func runs1() swarm.ServiceMode { return runs(1, 1) }

func reversed(objs []state.Object) []state.Object { return []state.Object{objs[1], objs[0]} }

// prepareWeb is prepare, for lists that hold more than one service.
func prepareWeb(objs []state.Object) []state.Object {
	var web, rest []state.Object
	for _, o := range objs {
		if s, ok := o.(*state.Service); ok && s.ID != "web" {
			rest = append(rest, o)
		} else {
			web = append(web, o)
		}
	}
	return append(rest, prepare(web)...)
}

// A service is looked at again when one that it depends on gets further, and for
// nothing else that happens to that.
func TestDependentsAreTouched(t *testing.T) {
	service, revision := statetest.Service("db", 2)
	starting := statetest.Task("db1", "db", 1, "n1", statetest.Observed(taskstate.Starting))
	store := statetest.New(append(on(api.Started, svc(1)), service, revision, starting, statetest.Task("db2", "db", 2, "n1"))...)
	look := func(change func()) bool {
		before := store.View().Index()
		change()
		ids := map[string]bool{}
		events, _ := store.View().Since(before)
		touched(store.View(), events, ids)
		return ids["web"]
	}
	put := func(options ...func(*state.Task)) func() {
		return func() { store.Put(statetest.Task("db1", "db", 1, "n1", options...)) }
	}
	for _, c := range []struct {
		name   string
		change func()
		want   bool
	}{
		{"it is created", put(statetest.Observed(taskstate.Starting), func(t *state.Task) { t.Status.PID = 1 }), true},
		{"it runs", put(func(t *state.Task) { t.Status.Provisional = true }), true},
		{"the engine confirms its health", put(), true},
		{"it fails", put(statetest.Observed(taskstate.Failed)), false},
		{"its spec changes", func() { store.Put(service) }, true},
		{"its node goes down", func() { store.Put(statetest.Node("n1", statetest.Down)) }, false},
		{"its node is back", func() { store.Put(statetest.Node("n1")) }, true},
		{"it is removed", func() { store.Apply(state.Delete(state.KindService, "db")) }, true},
	} {
		if got := look(c.change); got != c.want {
			t.Errorf("%s: touched %v, want %v", c.name, got, c.want)
		}
	}
}
