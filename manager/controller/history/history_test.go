package history

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/failure"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

type cluster struct {
	*statetest.Store
	t        *testing.T
	recorder Recorder
	stop     func()
}

// inCluster runs a recorder with the service web of the stack shop, whose tasks log a secret.
func inCluster(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		secret := &state.Secret{}
		secret.ID, secret.Spec.Name, secret.Spec.Data = "key", "key", []byte("open-sesame")
		c := &cluster{t: t, Store: statetest.New(&state.Cluster{FeatureLevel: state.Level}, secret), stop: func() {}}
		c.Put(statetest.Service("web", 1, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "key"}}
		}))
		c.recorder = Recorder{
			Store: c.Store,
			Tail: func(_ context.Context, t *state.Task, _ int) ([]string, error) {
				return []string{"\x1b[31mpanic" + t.Status.Container, "open-sesame"}, nil
			},
			DeployLogs: func(*stackspec.Stack) *stackspec.TaskLogs { return &stackspec.TaskLogs{Text: "bad schema\n"} },
		}
		c.elect()
		defer func() { c.stop() }()
		test(c)
	})
}

// elect replaces the leader.
func (c *cluster) elect() {
	c.stop()
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := c.recorder.Run(ctx); ctx.Err() == nil {
			c.t.Error(err)
		}
	})
	c.stop = func() {
		cancel()
		running.Wait()
	}
}

func (c *cluster) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func crashed(service string, reason taskstate.Reason) *state.Task {
	t := statetest.Task(id.New(), service, 1, "n1")
	t.Status = taskstate.Status{State: taskstate.Failed, Reason: reason, At: time.Now(), ContainerID: "c", Err: "task: non-zero exit (2)"}
	return t
}

// crash fails a task, and reaps it before the recorder can see it.
func (c *cluster) crash(reason taskstate.Reason) {
	t := crashed("web", reason)
	c.Put(t)
	c.Apply(state.Delete(state.KindTask, t.ID))
}

func (c *cluster) want(q failure.Query, kinds ...failure.Kind) failure.History {
	c.t.Helper()
	c.pass(5 * time.Second)
	q.Logs = true
	found, err := query.Failures(c.View(), q, time.Now())
	if err != nil || !slices.EqualFunc(found.Failures, kinds, func(f failure.Failure, k failure.Kind) bool { return f.Kind == k }) {
		c.t.Fatalf("got %+v, %v; want %v", found.Failures, err, kinds)
	}
	return found
}

func TestFailuresOutliveTasksLeadersAndServices(t *testing.T) {
	inCluster(t, func(c *cluster) {
		web := failure.Query{Service: "web"}
		c.crash(taskstate.ReasonExited)
		if logs := c.want(web, failure.Crash).Failures[0].Logs; logs != "panic\n"+appspec.Hidden {
			c.t.Errorf("logs: %q", logs)
		}
		c.stop()
		c.crash(taskstate.ReasonOOM)
		c.elect()
		c.want(web, failure.OOM, failure.Crash)
		c.crash(taskstate.ReasonProbeTimeout)
		s := c.want(web, failure.Unhealthy, failure.OOM, failure.Crash).Services["web"]
		if s.Totals != (failure.Totals{Restarts: 3, OOMKills: 1}) || s.LastDay != 3 || !s.Crashing || s.Last.Logs != "" {
			c.t.Errorf("summary: %+v", s)
		}
		c.Apply(state.Delete(state.KindService, "web"))
		c.pass(retention - time.Hour)
		c.want(web, failure.Unhealthy, failure.OOM, failure.Crash)
		c.pass(3 * time.Hour)
		c.elect()
		c.want(failure.Query{})
		if left := c.View().FailureCount("web"); left != nil {
			c.t.Errorf("left: %+v", left)
		}
	})
}

func TestAPowerCutIsNoCrashLoop(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for range query.CrashingCount { // the hosts boot one after another
			c.crash(taskstate.ReasonInterrupted)
			c.pass(2 * sameIncident)
		}
		s := c.want(failure.Query{Service: "web"}, failure.Crash, failure.Crash, failure.Crash).Services["web"]
		if s.Crashing || s.Restarts != query.CrashingCount || !strings.Contains(s.Last.Message, "restart of the host") {
			c.t.Errorf("summary: %+v", s)
		}
	})
}

func TestTokensSeeOnlyTheirStacks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.crash(taskstate.ReasonExited)
		c.want(failure.Query{}, failure.Crash)
		for _, when := range []string{"before", "after"} {
			for stack, want := range map[string]int{"shop": 1, "blog": 0} {
				v := rbac.View(c.View(), &access.Rights{Role: access.Viewer, Stacks: []string{stack}})
				if got, _ := query.Failures(v, failure.Query{}, time.Now()); len(got.Failures) != want || len(got.Services) > want {
					c.t.Errorf("%s the removal, %s sees %+v", when, stack, got)
				}
			}
			c.Apply(state.Delete(state.KindService, "web"))
		}
	})
}

func TestRestartsWithinATask(t *testing.T) {
	inCluster(t, func(c *cluster) {
		task := statetest.Task("t1", "web", 1, "n1")
		task.Status.Restart = &taskstate.Restart{Count: 2, Container: "proxy", Reason: taskstate.ReasonProbe, Err: "liveness probe failed"}
		c.Put(task)
		c.Put(task)
		found := c.want(failure.Query{Task: "t1"}, failure.Unhealthy)
		if f := found.Failures[0]; !f.InPlace || !strings.HasPrefix(f.Logs, "panicproxy") || found.Services["web"].Restarts != 2 {
			c.t.Errorf("got %+v", found)
		}
	})
}

func TestManyCrashesAreCountedInBoundedSpace(t *testing.T) {
	inCluster(t, func(c *cluster) {
		const services, replicas, rounds = 100, 10, 10
		for i := range services {
			c.Put(statetest.Service(strconv.Itoa(i), replicas))
		}
		before := c.View().Index()
		for range rounds {
			var tasks []state.Object
			for i := range services * replicas {
				tasks = append(tasks, crashed(strconv.Itoa(i%services), taskstate.ReasonExited))
			}
			c.Put(tasks...)
			c.pass(time.Second)
		}
		c.pass(time.Minute)
		if events, _ := c.View().Since(before); len(events)-services*replicas*rounds > 3*(services+roundRecords) {
			c.t.Errorf("%d changes", len(events))
		}
		for i := range services {
			if got := c.View().FailureCount(strconv.Itoa(i)).Totals.Restarts; got != replicas*rounds {
				c.t.Fatalf("service %d has %d restarts", i, got)
			}
		}
	})
}

func TestPruneKeepsRareFailures(t *testing.T) {
	for services, want := range map[int]int{1: maxGroupRecords + 1, 100: maxRecords} {
		now := time.Now()
		records := []state.Object{&state.Failure{Record: failure.Failure{ID: "rare", ServiceID: "0", Kind: failure.OOM, At: now.Add(-time.Hour)}}}
		for i := range 2 * maxRecords {
			records = append(records, &state.Failure{Record: failure.Failure{ID: id.New(), ServiceID: strconv.Itoa(i % services), At: now}})
		}
		changes := prune(statetest.View(records...), now)
		if len(records)-len(changes) != want || slices.ContainsFunc(changes, func(c state.Change) bool { return c.Key() == "rare" }) {
			t.Errorf("%d services: %d records are left, want %d with the rare one", services, len(records)-len(changes), want)
		}
	}
}

func TestLogsAreBounded(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.stop()
		c.recorder.Tail = func(_ context.Context, _ *state.Task, lines int) ([]string, error) {
			return slices.Repeat([]string{strings.Repeat("x", 200)}, lines), nil
		}
		c.elect()
		stored := 0
		for round := range 70 {
			var tasks []state.Object
			for i := range 5 {
				name := strconv.Itoa(5*round + i)
				c.Put(statetest.Service(name, 1))
				tasks = append(tasks, crashed(name, taskstate.ReasonExited))
			}
			c.Put(tasks...)
			c.pass(time.Minute)
			limit := min(stored+roundLogBytes, maxStoredLogBytes)
			stored = 0
			for f := range c.View().Failures() {
				stored += len(f.Record.Logs)
			}
			if stored > limit || stored < limit/2 {
				c.t.Fatalf("round %d: %d bytes are stored, and the limit is %d", round, stored, limit)
			}
		}
	})
}

func TestFailedDeploys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, phase := range []stackspec.Phase{stackspec.Deploying, stackspec.RollingBack, stackspec.RolledBack} {
			c.Put(&state.Stack{Name: "shop", Phase: phase})
		}
		f := c.want(failure.Query{Stack: "shop"}, failure.Deploy).Failures[0]
		if f.Logs != "bad schema" || c.View().FailureCount("stack:shop").Deploy.ID != f.ID {
			c.t.Errorf("got %+v", f)
		}
		c.Put(&state.Stack{Name: "shop", Phase: stackspec.Deployed})
		for range 2 {
			c.Put(&state.Release{Name: "chart", Operation: appspec.Operation{ID: "1", Error: "hook failed"}})
		}
		c.want(failure.Query{Stack: "chart"}, failure.Deploy)
		if open := c.View().FailureCount("stack:shop").Deploy; open.ID != "" {
			c.t.Errorf("after a successful deploy: %+v", open)
		}
	})
}

func TestOnlyAFailedTaskFailsAPausedUpdate(t *testing.T) {
	inCluster(t, func(c *cluster) {
		pause := func() {
			for _, phase := range []swarm.UpdateState{swarm.UpdateStateUpdating, swarm.UpdateStatePaused} {
				s := *c.View().Service("web")
				s.UpdateStatus = &swarm.UpdateStatus{State: phase, StartedAt: new(time.Now())}
				c.Put(&s)
			}
		}
		pause()
		c.want(failure.Query{})
		c.Put(crashed("web", taskstate.ReasonExited))
		c.want(failure.Query{}, failure.Crash)
		pause()
		c.want(failure.Query{}, failure.Deploy, failure.Crash)
	})
}

func TestJobRuns(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for number, result := range map[uint64]jobspec.State{1: jobspec.Failed, 2: jobspec.Succeeded, 3: jobspec.Stopped} {
			status := jobspec.Status{State: result, FinishedAt: time.Now()}
			c.Put(&state.JobRun{ID: id.New(), ServiceID: "web", Number: number, Status: status},
				&state.Job{ServiceID: "web", LastNumber: number, Last: status})
		}
		if s := c.want(failure.Query{}, failure.Job).Services["web"]; s.FailedRuns != 1 || s.LastSuccess.IsZero() {
			c.t.Errorf("summary: %+v", s)
		}
	})
}

func TestFailedTasksAreFoundWithoutTheirEvents(t *testing.T) {
	inCluster(t, func(c *cluster) {
		task := crashed("web", taskstate.ReasonExited)
		c.Put(task)
		c.want(failure.Query{}, failure.Crash)
		c.stop()
		c.Put(task, crashed("web", taskstate.ReasonOOM))
		v := c.View().Filtered(func(o state.Object) state.Object { return o }) // it has no events, like a restored snapshot
		if found := observe(v, 0, nil); len(found) != 1 || found[0].Kind != failure.OOM {
			c.t.Errorf("got %+v", found)
		}
	})
}

func TestAFailedRunAndItsTaskCountOnce(t *testing.T) {
	task := crashed("web", taskstate.ReasonExited)
	var counts state.FailureCount
	now := time.Now()
	count(&counts, &observation{Kind: failure.Crash, At: now, task: task})
	count(&counts, &observation{Kind: failure.Job, At: now, task: task})
	count(&counts, &observation{Kind: failure.Job, At: now}) // it has missed its deadline
	if counts.Hours[0].Count != 2 || counts.Totals.FailedRuns != 2 {
		t.Errorf("two failed runs are counted as %+v", counts)
	}
}

func TestCrashesOfAnotherRevisionDoNotCount(t *testing.T) {
	for revisions, want := range map[[3]uint64]int{{1, 1, 1}: 3, {1, 1, 2}: 1, {2, 2, 1}: 1, {1, 2, 2}: 2} {
		var counts state.FailureCount
		at := time.Now()
		for _, revision := range revisions {
			at = at.Add(time.Minute)
			count(&counts, &observation{Kind: failure.Crash, At: at, Revision: revision, isCrash: true})
		}
		if len(counts.Crashes) != want {
			t.Errorf("revisions %v: %d crashes count, want %d", revisions, len(counts.Crashes), want)
		}
	}
}
