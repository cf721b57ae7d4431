package depend

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func now() time.Time { return time.Now().Add(time.Hour) } // all that the state holds is an hour old

func web(conditions ...string) *state.Service {
	s, _ := statetest.Service("web", 1)
	for _, c := range conditions {
		s.DependsOn = append(s.DependsOn, api.Dependency{Service: "db", Condition: c})
	}
	return s
}

// db is what web depends on, at revision 2 of an image that has changed.
func db(replicas uint64, options ...func(*swarm.ServiceSpec)) []state.Object {
	s, first := statetest.Service("db", replicas, options...)
	second := *first
	c := *s.Spec.TaskTemplate.ContainerSpec
	c.Image = "db:2"
	s.Spec.TaskTemplate.ContainerSpec = &c
	s.Revision, second.Number, second.Spec = 2, 2, s.Spec
	return []state.Object{s, first, &second, statetest.Node("n1"), statetest.Node("n2")}
}

func job(mode swarm.ServiceMode) []state.Object {
	objs := db(1, func(s *swarm.ServiceSpec) { s.Mode = mode })
	objs[0].(*state.Service).JobStatus = &swarm.JobStatus{JobIteration: swarm.Version{Index: 3}}
	return objs
}

func once(s *swarm.ServiceSpec) {
	s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
}

func nowhere(s *swarm.ServiceSpec) {
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.labels.gpu==true"}}
}

func task(id string, slot int, node string, s taskstate.State, options ...func(*state.Task)) *state.Task {
	t := statetest.Task(id, "db", slot, node, append([]func(*state.Task){statetest.Observed(s)}, options...)...)
	if t.Revision == 1 {
		t.Revision = 2
	}
	return t
}

func started(t *state.Task) { t.Status.PID = 7 }

func provisional(t *state.Task) { t.Status.Provisional = true }

func run(n uint64) func(*state.Task) {
	return func(t *state.Task) { t.JobIteration = &swarm.Version{Index: n} }
}

func TestNext(t *testing.T) {
	const s, h, c = api.Started, api.Healthy, api.Completed
	leaving := statetest.Desired(taskstate.Shutdown)
	outdated := task("a", 1, "n1", taskstate.Running)
	outdated.Revision = 1
	three, two := uint64(3), uint64(2)
	three2 := swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: &two, TotalCompletions: &three}}
	everywhere := swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}}
	for name, test := range map[string]struct {
		condition string
		start     Start
		db        []state.Object
		tasks     []state.Object
		want      bool
	}{
		"no task yet":                        {s, Anew, db(1), nil, false},
		"prepared":                           {s, Anew, db(1), objs(task("a", 1, "n1", taskstate.Ready)), false},
		"about to start":                     {s, Anew, db(1), objs(task("a", 1, "n1", taskstate.Starting)), false},
		"started":                            {s, Anew, db(1), objs(task("a", 1, "n1", taskstate.Starting, started)), true},
		"started, not healthy":               {h, Anew, db(1), objs(task("a", 1, "n1", taskstate.Starting, started)), false},
		"healthy":                            {h, Anew, db(1), objs(task("a", 1, "n1", taskstate.Running)), true},
		"passed only an early check":         {h, Anew, db(1), objs(task("a", 1, "n1", taskstate.Running, provisional)), false},
		"which counts as started":            {s, Anew, db(1), objs(task("a", 1, "n1", taskstate.Running, provisional)), true},
		"one of three is enough":             {h, Anew, db(3), objs(task("a", 1, "n1", taskstate.Failed), task("b", 2, "n1", taskstate.Running)), true},
		"one that is being stopped":          {h, Anew, db(1), objs(task("a", 1, "n1", taskstate.Running, leaving)), false},
		"on a node that is down":             {h, Anew, append(db(1), statetest.Node("n1", statetest.Down)), objs(task("a", 1, "n1", taskstate.Running)), false},
		"on a node that is not heard from":   {h, Anew, append(db(1), statetest.Node("n1", func(n *state.Node) { n.Status.Message = "silent" })), objs(task("a", 1, "n1", taskstate.Running)), false},
		"before its update":                  {h, Anew, db(1), objs(outdated), true},
		"before its update, for another one": {h, Instead, db(1), objs(outdated), false},
		"after it":                           {h, Instead, db(1), objs(outdated, task("b", 2, "n1", taskstate.Running)), true},
		"a one-shot that is to run again":    {s, Anew, db(1), objs(task("a", 1, "n1", taskstate.Complete, leaving)), true},
		"no replicas":                        {h, Anew, db(0), nil, true},
		"global, with an eligible node":      {h, Anew, db(0, statetest.Global), nil, false},
		"global, without one":                {h, Anew, db(0, statetest.Global, nowhere), nil, true},
		"ended well, and is to stay so":      {s, Anew, db(1, once), objs(task("a", 1, "n1", taskstate.Complete, leaving)), true},

		"a job that runs":                     {c, Anew, job(three2), objs(task("a", 0, "n1", taskstate.Running, run(3))), false},
		"a job that runs has started":         {s, Anew, job(three2), objs(task("a", 0, "n1", taskstate.Running, run(3))), true},
		"a job with one left":                 {c, Anew, job(three2), objs(task("a", 0, "n1", taskstate.Complete, run(3)), task("b", 1, "n1", taskstate.Complete, run(3))), false},
		"a complete job":                      {c, Anew, job(three2), objs(task("a", 0, "n1", taskstate.Complete, run(3)), task("b", 1, "n1", taskstate.Complete, run(3)), task("c", 2, "n1", taskstate.Complete, run(3))), true},
		"the last run does not count":         {c, Anew, job(three2), objs(task("a", 0, "n1", taskstate.Complete, run(2)), task("b", 1, "n1", taskstate.Complete, run(2)), task("c", 2, "n1", taskstate.Complete, run(3))), false},
		"nor keeps it a restart from running": {c, Again, job(three2), nil, true},
		"a global job, one node left":         {c, Anew, job(everywhere), objs(task("a", 0, "n1", taskstate.Complete, run(3)), task("b", 0, "n2", taskstate.Running, run(3))), false},
		"a global job without tasks":          {c, Anew, job(everywhere), nil, false},
		"a complete global job":               {c, Anew, job(everywhere), objs(task("a", 0, "n1", taskstate.Failed, run(3)), task("b", 0, "n1", taskstate.Complete, run(3)), task("c", 0, "n2", taskstate.Complete, run(3))), true},
		"a service that has ended well":       {c, Anew, db(1, once), objs(task("a", 1, "n1", taskstate.Complete, leaving)), true},
		"a service that has failed":           {c, Anew, db(1, once), objs(task("a", 1, "n1", taskstate.Failed, leaving)), false},
		"one that had ended before a change":  {c, Anew, db(1, once), objs(func() *state.Task { x := task("a", 1, "n1", taskstate.Complete, leaving); x.Revision = 1; return x }()), false},
	} {
		v := statetest.View(append(test.db, test.tasks...)...)
		if got := Next(v, web(test.condition), test.start, time.Time{}, now()); (got == nil) != test.want {
			t.Errorf("%s: %+v, want it to let go: %v", name, got, test.want)
		}
	}
}

func TestMigrationWaitsForTheUpdateOfItsDependency(t *testing.T) {
	outdated := task("a", 1, "n1", taskstate.Running)
	outdated.Revision = 1
	migration := web(api.Healthy)
	once(&migration.Spec)
	paused := db(1)
	paused[0].(*state.Service).UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStatePaused}
	for name, test := range map[string]struct {
		db        []state.Object
		other     *state.Task
		wantsWait bool
	}{
		"the old task still runs": {db(1), task("b", 1, "n1", taskstate.Ready), true},
		"the new task runs":       {db(1), task("b", 1, "n1", taskstate.Running), false},
		"the update is paused":    {paused, task("b", 1, "n1", taskstate.Failed), false},
		"a restart":               {db(1), statetest.Task("w", "web", 1, "n1", statetest.Observed(taskstate.Failed)), false},
	} {
		v := statetest.View(append(test.db, outdated, test.other)...)
		if wait := Next(v, migration, Anew, time.Time{}, now()); (wait != nil) != test.wantsWait {
			t.Errorf("%s: waits for %v", name, wait)
		}
	}
}

func TestServerThatExitedWithZeroIsWaitedFor(t *testing.T) {
	v := statetest.View(append(db(1), task("a", 1, "n1", taskstate.Complete, statetest.Desired(taskstate.Shutdown)))...)
	stopped := *v.Task("a")
	stopped.CreatedAt = stopped.UpdatedAt.Add(-time.Hour)
	if l := (look{view: v, on: v.Service("db")}); l.finished(&stopped) {
		t.Error("a task that ran for an hour counts as a one-shot")
	}
}

func objs(tasks ...*state.Task) (all []state.Object) {
	for _, t := range tasks {
		all = append(all, t)
	}
	return all
}

func TestNextWithoutTheService(t *testing.T) {
	s := web(api.Started)
	if got := Next(statetest.View(), s, Anew, time.Time{}, now()); got == nil || !got.Missing || got.Service != "db" {
		t.Errorf("%+v, want one that is missing", got)
	}
	s.DependsOn[0].Optional = true
	if got := Next(statetest.View(), s, Anew, time.Time{}, now()); got != nil {
		t.Errorf("an optional one: %+v", got)
	}
}

// After a power cut the state says of every task that it runs.
func TestNextDoesNotTrustWhatIsOlderThanTheDaemons(t *testing.T) {
	v := statetest.View(append(db(1), task("a", 1, "n1", taskstate.Running))...)
	written := v.Task("a").UpdatedAt
	born := written.Add(time.Minute)
	got := Next(v, web(api.Started), Anew, born, born.Add(time.Second))
	if got == nil || !got.Until.Equal(born.Add(settleTime)) {
		t.Errorf("the leader has just started: %+v", got)
	}
	if got := Next(v, web(api.Started), Anew, born, born.Add(settleTime)); got != nil {
		t.Errorf("nothing was heard to the contrary: %+v", got)
	}
	n := *v.Node("n1")
	n.BootedAt = born.Add(time.Minute)
	v = statetest.View(append(db(1), &n, task("a", 1, "n1", taskstate.Running))...)
	if got := Next(v, web(api.Started), Anew, born, n.BootedAt.Add(time.Second)); got == nil || !got.Until.Equal(n.BootedAt.Add(settleTime)) {
		t.Errorf("the node has just started: %+v", got)
	}
	if got := Next(v, web(api.Started), Anew, time.Time{}, now()); got != nil {
		t.Errorf("long after: %+v", got)
	}
}
