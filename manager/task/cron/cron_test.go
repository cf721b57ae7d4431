package cron

import (
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/depend"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOverlap(t *testing.T) {
	for _, tc := range []struct {
		overlap, before string
		tasks           int
		after           string
		tasksAfter      int
	}{
		{"forbid", "running skipped skipped", 1, "succeeded skipped skipped", 0},
		{"allow", "running running running", 3, "succeeded succeeded succeeded", 0},
		{"queue", "running queued skipped", 1, "succeeded running skipped", 1},
		{"replace", "stopped stopped queued", 0, "stopped stopped running", 1}, // it waits for the container to stop
	} {
		t.Run(tc.overlap, func(t *testing.T) {
			c := newJob(t, "@hourly; overlap="+tc.overlap)
			c.want("", 0)
			for range 3 {
				c.pass(time.Hour)
			}
			c.want(tc.before, tc.tasks)
			c.exit(0)
			c.want(tc.after, tc.tasksAfter)
		})
	}
}

func TestMissedRuns(t *testing.T) {
	for _, tc := range []struct {
		options string
		outage  time.Duration
		want    string
	}{
		{"missed=one", 3*time.Hour + time.Minute, "missed missed running"},
		{"missed=skip", 3*time.Hour + time.Minute, "missed missed missed"},
		{"missed=skip", 2*time.Hour + 10*time.Second, "missed running"},
		{"missed=all", 3*time.Hour + time.Minute, "running queued queued"},
		{"missed=all; start_within=90m", 3*time.Hour + time.Minute, "missed running queued"},
		{"missed=all; keep_failed=1", 10000 * time.Hour, "missed running" + strings.Repeat(" queued", 9)},
		{"start_within=5s", time.Hour + 10*time.Second, "missed"},
	} {
		t.Run(tc.options, func(t *testing.T) {
			c := newJob(t, "@hourly; "+tc.options)
			c.pass(tc.outage)
			c.want(tc.want, strings.Count(tc.want, "running"))
		})
	}
}

func TestClockStepRepeatsNoPrunedRun(t *testing.T) {
	c := newJob(t, "@hourly; keep_ok=0")
	c.pass(time.Hour)
	c.want("running", 1)
	c.exit(0)
	writes := c.writes
	for _, step := range []time.Duration{-2 * time.Hour, time.Hour, time.Hour, 59 * time.Minute} {
		c.pass(step)
		c.want("", 0)
	}
	if c.writes != writes {
		t.Errorf("an idle schedule wrote %d updates", c.writes-writes)
	}
	c.pass(time.Minute)
	c.want("running", 1)
}

func TestJitterDelaysTheRun(t *testing.T) {
	c := newJob(t, "@hourly; jitter=10m; missed=skip")
	next := Describe(c.view(), c.service(), c.now).NextRun
	if delay := next.Sub(c.now.Truncate(time.Hour).Add(time.Hour)); delay <= 0 || delay >= 10*time.Minute {
		t.Fatalf("the delay is %v", delay)
	}
	c.pass(next.Sub(c.now) - time.Millisecond)
	c.want("", 0)
	c.pass(time.Millisecond)
	c.want("running", 1)
}

func TestRetriesKeepTheRevisionAndEndWithTheExitCode(t *testing.T) {
	const label = "@daily; retries=2; backoff=10s..1m"
	c := newJob(t, label)
	c.pass(24 * time.Hour)
	c.update("@daily")
	c.apply(control.RollBack(0)(c.view(), c.service(), c.now))
	c.update("")
	c.want("running", 1)
	for _, delay := range []time.Duration{10 * time.Second, 20 * time.Second} {
		c.exit(3)
		c.pass(delay - time.Second)
		c.want("running", 0)
		c.pass(time.Second)
		c.want("running", 1)
	}
	c.exit(7)
	c.want("failed", 0)
	r := History(c.view(), c.service(), c.now)[0]
	if len(r.Tasks) != 3 || *r.ExitCode != 7 {
		t.Errorf("%d tasks, exit code %d", len(r.Tasks), *r.ExitCode)
	}
	for task := range c.view().Tasks() {
		if task.Revision != 1 {
			t.Errorf("task of revision %d", task.Revision)
		}
	}
	c.update("") // without a schedule, an update runs the job
	c.want("failed", 1)
}

func TestCompletionsAndGlobalJobs(t *testing.T) {
	c := newJob(t, "@hourly", func(s *swarm.ServiceSpec) {
		s.Mode.ReplicatedJob = &swarm.ReplicatedJob{MaxConcurrent: new(uint64(2)), TotalCompletions: new(uint64(3))}
	})
	c.pass(time.Hour)
	c.want("running", 2)
	c.exit(0)
	c.want("running", 1)
	c.exit(0)
	c.want("succeeded", 0)

	c = newJob(t, "@hourly", func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}} })
	c.pass(time.Hour)
	c.want("running", 2)
	c.exit(0)
	c.apply([]state.Change{state.Put(statetest.Node("n3"))}, nil)
	c.settle()
	c.want("succeeded", 0)
}

func TestLostNode(t *testing.T) {
	for condition, want := range map[swarm.RestartPolicyCondition]string{"any": "running", "none": "failed"} {
		c := newJob(t, "@hourly", func(s *swarm.ServiceSpec) { s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: condition} })
		c.pass(time.Hour)
		c.apply([]state.Change{state.Put(statetest.Node("n1", statetest.Down))}, nil)
		c.settle()
		c.want(want, strings.Count(want, "running"))
		if message := History(c.view(), c.service(), c.now)[0].Message; want == "failed" && !strings.Contains(message, "node n1 ") {
			t.Errorf("the message does not name the node: %s", message)
		}
	}
}

// A worker reports a task that died with its host as shut down.
func TestRebootUsesNoRetry(t *testing.T) {
	for _, mode := range []swarm.ServiceMode{{ReplicatedJob: &swarm.ReplicatedJob{}}, {GlobalJob: &swarm.GlobalJob{}}} {
		c := newJob(t, "@hourly", func(s *swarm.ServiceSpec) { s.Mode = mode })
		c.pass(time.Hour)
		c.edit(func(t *state.Task) bool { return t.NodeID == "n1" }, taskstate.Shutdown, 255)
		c.settle()
		c.exit(0)
		c.want("succeeded", 0)
	}
}

func TestGlobalRunFailsIfANodeIsLost(t *testing.T) {
	drained, down := statetest.Node("n1", statetest.Drained), statetest.Node("n2", statetest.Down)
	for _, tc := range []struct {
		name           string
		nodes          []*state.Node
		before         string
		tasks          int
		after, message string
	}{
		{"drained", []*state.Node{drained}, "running", 1, "failed", "the task on node n1 did not"},
		{"down", []*state.Node{down}, "running", 1, "failed", "the task on node n2 did not"},
		{"all", []*state.Node{drained, down}, "failed", 0, "failed", "the tasks on nodes n1, n2 did not"},
		{"back in time", []*state.Node{drained, statetest.Node("n1")}, "running", 2, "succeeded", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newJob(t, "@hourly", func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}} })
			c.pass(time.Hour)
			for _, n := range tc.nodes {
				c.apply([]state.Change{state.Put(new(*n))}, nil)
				c.settle()
				c.edit(func(t *state.Task) bool { return !wanted(t) }, taskstate.Shutdown, 0)
			}
			c.want(tc.before, tc.tasks)
			c.exit(0)
			c.want(tc.after, 0)
			r := History(c.view(), c.service(), c.now)[0]
			if !strings.HasPrefix(r.Message, tc.message) || (r.ExitCode == nil) != (tc.after == "failed") {
				t.Errorf("status %+v", r.Status)
			}
		})
	}
}

func TestResultOutlivesTheTTL(t *testing.T) {
	dependent := &state.Service{DependsOn: []api.Dependency{{Service: "job", Condition: api.Completed}}}
	for _, succeeds := range []bool{true, false} {
		c := newJob(t, "deadline=1m; ttl=1h")
		c.want("running", 1)
		if succeeds {
			c.exit(0)
		}
		c.pass(time.Minute)
		c.pass(time.Hour)
		c.want("", 0)
		for task := range c.view().Tasks() {
			if task.Desired != taskstate.Remove {
				t.Errorf("a task is still desired %v", task.Desired)
			}
			c.apply([]state.Change{state.Delete(state.KindTask, task.ID)}, nil)
		}
		c.settle()
		c.want("", 0)
		progress, _ := query.Judge(c.view(), c.service(), c.now)
		waits := depend.Next(c.view(), dependent, depend.Anew, c.now, c.now) != nil
		if progress.Converged != succeeds || progress.Failed == succeeds || waits == succeeds {
			t.Errorf("succeeds: %v; progress %+v, dependents wait: %v", succeeds, progress, waits)
		}
	}
}

func TestPauseSurvivesUpdates(t *testing.T) {
	c := newJob(t, "@hourly; missed=all")
	c.apply(PlanPause(c.view(), c.service(), true, c.now))
	c.update("@every 1h; missed=all")
	c.pass(5 * time.Hour)
	c.want("", 0)
	if err := c.run(); err != nil {
		t.Fatal(err)
	}
	c.exit(0)
	c.apply(PlanPause(c.view(), c.service(), false, c.now))
	c.pass(time.Hour)
	c.want("succeeded running", 1)
}

func TestJobWithoutPolicy(t *testing.T) {
	c := newJob(t, "")
	if runs := History(c.view(), c.service(), c.now); c.view().Job("job") != nil || len(runs) != 1 || runs[0].State != jobspec.Running {
		t.Fatalf("stored %v, history %v", c.view().Job("job"), runs)
	}
	if err := c.run(); !errdefs.IsConflict(err) {
		t.Errorf("a run while the job is running: %v", err)
	}
	c.apply(PlanStop(c.view(), c.service(), "", c.now))
	c.settle()
	c.exit(137)
	if err := c.run(); err != nil {
		t.Fatal(err)
	}
	c.want("stopped running", 1)
	c.update("")
	c.want("stopped stopped", 1)
	c.update("@hourly") // the tasks continue as a run
	c.want("stopped stopped running", 1)

	c.apply(control.PlanServiceRemoval(c.view(), "job"))
	c.settle()
	if c.want("", 0); c.view().Job("job") != nil {
		t.Error("the job outlives its service")
	}
}

// Version 0.1.0 accepted any label.
func TestAStoredInvalidLabelBlocksNoUpdate(t *testing.T) {
	c := newCluster(t, state.Level)
	c.apply(c.create("@hourly"))
	stored := *c.service()
	stored.Spec.Labels = map[string]string{jobspec.Label: "nightly"}
	c.apply([]state.Change{state.Put(&stored)}, nil)
	if warnings := control.SpecWarnings(c.view(), &api.ServiceSpec{ServiceSpec: stored.Spec}); len(warnings) != 1 {
		t.Errorf("warnings: %q", warnings)
	}
	c.update("nightly")
	c.pass(time.Hour)
	c.want("", 1)
}

func TestLabelIsChecked(t *testing.T) {
	c := newJob(t, "@hourly")
	if _, err := c.planUpdate("CRON_TZ=UTC @daily", &jobspec.Policy{Cron: []string{"@daily"}, TimeZone: "UTC"}); err != nil {
		t.Errorf("equal label and setting: %v", err)
	}
	_, conflict := c.planUpdate("@hourly", &jobspec.Policy{Cron: []string{"@daily"}})
	_, invalid := c.planUpdate("nightly", nil)
	_, noJob := newCluster(t, state.Level).create("@daily", statetest.Global)
	for _, err := range []error{conflict, invalid, noJob} {
		if !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), jobspec.Label) {
			t.Errorf("got %v", err)
		}
	}
}

func TestSecretsOfRuns(t *testing.T) {
	c, secret := newCluster(t, state.Level), statetest.Secret("v1", "token", 1)
	c.apply([]state.Change{state.Put(secret)}, nil)
	c.apply(c.create("@hourly", statetest.Uses(secret)))
	c.settle()
	c.pass(time.Hour)
	changes, set, err := control.PlanValueSet(query.SecretValue, c.view(), "token", "v2", []byte("new"))
	if c.apply(changes, err); len(set.Rolled) != 1 {
		t.Errorf("later runs do not get the new version: %+v", set)
	}
	c.update("@hourly") // without the secret
	if _, err := control.PlanValueRemoval(query.SecretValue, c.view(), "token"); err == nil {
		t.Error("the secret of an active run can be removed")
	}
	c.exit(0)
	c.apply(control.PlanValueRemoval(query.SecretValue, c.view(), "token"))
}
