package cron

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/task/orchestrator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cluster runs the plans of the API, this controller and the orchestrator for the
// service "job". Its clock starts one second after a full hour, and can be set.
type cluster struct {
	t      *testing.T
	draft  *state.Draft
	now    time.Time
	writes int

	controller *Controller
	metrics    *prometheus.Registry
}

func newCluster(t *testing.T, level int) *cluster {
	v := statetest.View(&state.Cluster{FeatureLevel: level}, statetest.Node("n1"), statetest.Node("n2"))
	metrics := prometheus.NewRegistry()
	controller, err := New(Config{Store: statetest.New(), Log: slog.New(slog.DiscardHandler), Registerer: metrics})
	if err != nil {
		t.Fatal(err)
	}
	return &cluster{t: t, draft: state.NewDraft(v), now: time.Date(2025, 6, 1, 0, 0, 1, 0, time.UTC), controller: controller, metrics: metrics}
}

// newJob returns a cluster with a job that has this label, unless it is empty.
func newJob(t *testing.T, label string, options ...func(*swarm.ServiceSpec)) *cluster {
	t.Helper()
	c := newCluster(t, state.Level)
	c.apply(c.create(label, options...))
	c.settle()
	return c
}

func (c *cluster) create(label string, options ...func(*swarm.ServiceSpec)) ([]state.Change, error) {
	s, _ := statetest.Service("job", 0)
	s.Spec.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(1)), TotalCompletions: new(uint64(1))}}
	if label != "" {
		s.Spec.Labels[jobspec.Label] = label
	}
	for _, o := range options {
		o(&s.Spec)
	}
	return control.PlanServiceCreate(c.view(), "job", api.ServiceSpec{ServiceSpec: s.Spec}, []string{"job"}, c.now)
}

func (c *cluster) view() *state.View       { return c.draft.View() }
func (c *cluster) service() *state.Service { return c.view().Service("job") }

func (c *cluster) apply(changes []state.Change, err error) {
	c.t.Helper()
	if err == nil && len(changes) > 0 {
		c.writes++
		c.now = c.now.Add(time.Microsecond)
		err = c.draft.Add(state.Stamp(c.view(), changes, uint64(c.writes+10), c.now)) //nolint:gosec // small
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// planUpdate changes the image and sets the label, or removes it if it is empty.
func (c *cluster) planUpdate(label string, setting *jobspec.Policy) ([]state.Change, error) {
	s := c.service()
	spec := api.ServiceSpec{ServiceSpec: s.Spec, Job: setting}
	spec.TaskTemplate.ContainerSpec, spec.Labels = &swarm.ContainerSpec{Image: "web:" + id.New()}, nil
	if label != "" {
		spec.Labels = map[string]string{jobspec.Label: label}
	}
	return control.PlanServiceUpdate(c.view(), control.ServiceUpdate{Ref: "job", Version: s.Version.Index, Spec: spec, Now: c.now})
}

func (c *cluster) update(label string) {
	c.t.Helper()
	c.apply(c.planUpdate(label, nil))
	c.settle()
}

func (c *cluster) run() error {
	changes, _, err := PlanRun(c.view(), c.service(), id.New(), c.now)
	c.apply(changes, nil)
	c.settle()
	return err
}

// settle plans until nothing changes. Tasks start at once; exit ends them.
func (c *cluster) settle() {
	c.t.Helper()
	for range 50 {
		before := c.writes
		r, err := c.controller.plan(c.view(), "job", c.now)
		c.apply(r.Changes, err)
		if r.Committed != nil {
			r.Committed()
		}
		changes, _ := orchestrator.Preview(c.view(), "job", c.now, id.New)
		c.apply(changes, nil)
		c.edit(func(t *state.Task) bool { return t.Desired == taskstate.Complete && t.Status.State < taskstate.Running }, taskstate.Running, 0)
		if c.writes == before {
			return
		}
	}
	c.t.Fatal("the plans do not come to rest")
}

func (c *cluster) edit(match func(*state.Task) bool, to taskstate.State, code int) {
	for t := range c.view().TasksOfService("job") {
		if match(t) {
			next := *t
			next.Status = taskstate.Status{State: to, ExitCode: code}
			if next.NodeID == "" {
				next.NodeID = map[bool]string{false: "n1", true: "n2"}[c.view().NodeGone("n1")]
			}
			c.apply([]state.Change{state.Put(&next)}, nil)
		}
	}
}

// exit ends all running tasks.
func (c *cluster) exit(code int) {
	c.t.Helper()
	to := map[bool]taskstate.State{true: taskstate.Complete, false: taskstate.Failed}[code == 0]
	c.edit(func(t *state.Task) bool { return t.Status.State == taskstate.Running }, to, code)
	c.settle()
}

func (c *cluster) pass(d time.Duration) {
	c.t.Helper()
	c.now = c.now.Add(d)
	c.settle()
}

// want compares the states of the runs, oldest first, and the number of tasks that are meant to run.
func (c *cluster) want(states string, running int) {
	c.t.Helper()
	var got []string
	for r := range c.view().JobRuns("job") {
		got = append(got, string(r.Status.State))
	}
	n := 0
	for t := range c.view().TasksOfService("job") {
		if wanted(t) && t.Status.State == taskstate.Running {
			n++
		}
	}
	if strings.Join(got, " ") != strings.TrimSpace(states) || n != running {
		c.t.Fatalf("runs %v with %d tasks; want [%s] with %d", got, n, states, running)
	}
}
