package autoscaler_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/manager/plan/events"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const steady = "cpu=50%,min=2,max=7,down-window=30s"

func TestScalingByHand(t *testing.T) {
	run(t, func(c *cluster) {
		c.create(steady, 2)
		c.update(func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:2" })
		c.contains(c.scale(5), "it keeps at least 5 replicas for 10 minutes, and may grow to 7")
		c.after(9*minute, 5)
		c.contains(c.status(), "scaled by hand: at least 5 for another 1m0s")
		c.after(minute+3*second, 2)
		c.contains(c.scale(8), "it will return to its maximum of 7")
		c.after(3*second, 7)
		c.contains(c.scale(1), "it will return to its minimum of 2")
		c.after(3*second, 2)
		c.contains(c.scale(0), "it stays at 0 replicas")
		c.after(20*minute, 0)
		c.contains(c.status(), "stopped")
		c.post(autoscalerPath+"/resume", nil)
		c.after(0, 2)
		if s := c.web(); s.Revision != 2 || s.PreviousSpec.TaskTemplate.ContainerSpec.Image != "web:1" {
			t.Errorf("scaling changed the history: revision %d, previous %d", s.Revision, s.PreviousRevision)
		}
	})
}

func TestStoppedServiceDoesNotWake(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("min=0,idle=1m", 1)
		c.scale(0)
		c.connect()
		c.after(minute, 0)
		c.post(autoscalerPath+"/resume", nil)
		c.connect()
		c.after(0, 1)
	})
}

func TestRedeployAndRollbackKeepTheCount(t *testing.T) {
	run(t, func(c *cluster) {
		deploy := func(image string, reset bool) (plan stackspec.Plan) {
			s := spec("", 2)
			s.Autoscale, s.TaskTemplate.ContainerSpec.Image = c.policy(steady), image
			d := stackspec.Deploy{Spec: stackspec.Spec{Services: []api.ServiceSpec{s}}, ResetReplicas: reset}
			c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/shop", d, &plan))
			return plan
		}
		deploy("web:1", false)
		c.load(2.5)
		c.after(minute, 5)
		if deploy("web:1", false).Changed {
			t.Error("an unchanged file changed the stack")
		}
		deploy("web:2", false)
		c.after(0, 5)
		c.load(3)
		c.after(minute, 6)
		for _, path := range []string{"/shoal/v1/stacks/shop/rollback", "/shoal/v1/services/web/rollback", "/shoal/v1/services/web/rollback?to=1"} {
			c.post(path, nil)
			c.after(0, 6)
		}
		c.wait(minute)
		deploy("web:1", true)
		c.after(0, 2)
	})
}

func TestDockerStackDeployKeepsTheCount(t *testing.T) {
	run(t, func(c *cluster) {
		c.create(steady, 2)
		c.load(2.5)
		c.after(minute, 5)
		warnings, err := c.send(spec(steady, 3))
		c.ok(err)
		c.contains(warnings, "keeps its 5 replicas")
		c.after(0, 5)
		_, err = c.send(spec("", 3))
		c.ok(err)
		c.after(minute, 3)
	})
}

func TestAutomaticRollbackKeepsTheCount(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve("20")
		c.create("http=http://queue,per-replica=10,max=8", 2)
		c.wait(minute)
		c.update(func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Image = "broken"
			s.UpdateConfig.FailureAction, s.UpdateConfig.MaxFailureRatio, s.UpdateConfig.Delay = "rollback", 0.7, 20*second
		})
		c.serve("30")
		c.after(10*second, 3)
		c.contains(c.web().Spec.TaskTemplate.ContainerSpec.Image, "broken")
		c.post(autoscalerPath+"/pause", nil)
		c.after(5*minute, 3)
		c.contains(c.web().Spec.TaskTemplate.ContainerSpec.Image, "web:1")
	})
}

func TestSetKeepsTheSpelling(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("", 1)
		c.post(autoscalerPath, c.policy("cpu=50%,min=3,max=4"))
		c.after(5*second, 3)
		if s := c.web(); s.Revision != 1 || s.PreviousSpec != nil || s.Autoscale.Max != 4 {
			t.Errorf("got %+v", s)
		}
		c.ok(c.request(http.MethodDelete, autoscalerPath, nil, nil))
		c.update(func(s *swarm.ServiceSpec) { s.Labels[autoscale.Label] = "max=5" })
		c.post(autoscalerPath, c.policy("max=6,min=4"))
		if s := c.web(); s.Autoscale != nil || s.Spec.Labels[autoscale.Label] != "min=4,max=6" {
			t.Errorf("got %+v", s)
		}
	})
}

func TestRefusals(t *testing.T) {
	run(t, func(c *cluster) {
		for want, change := range map[string]func(*api.ServiceSpec){
			"label shoal.autoscale: min: 3 is above max": func(s *api.ServiceSpec) { s.Labels[autoscale.Label] = "min=3,max=2" },
			"mode: a global service":                     func(s *api.ServiceSpec) { statetest.Global(&s.ServiceSpec) },
			"label shoal.autoscale conflicts":            func(s *api.ServiceSpec) { s.Autoscale = c.policy("max=3") },
			"policy: max: is required":                   func(s *api.ServiceSpec) { s.Autoscale = &autoscale.Policy{Min: 1} },
			"memory: a percentage needs":                 func(s *api.ServiceSpec) { s.Labels[autoscale.Label] = "memory=50%,max=2" },
			`secret "s" does not exist`:                  func(s *api.ServiceSpec) { s.Labels[autoscale.Label] = "http=http://q,target=1,secret=s,max=2" },
			"min: nothing could wake":                    func(s *api.ServiceSpec) { s.Labels[autoscale.Label], s.EndpointSpec = "min=0", nil },
			"connections: no connection passes":          func(s *api.ServiceSpec) { s.Labels[autoscale.Label], s.EndpointSpec = "connections=5,max=2", nil },
		} {
			s := spec(steady, 1)
			change(&s)
			c.quiet(func() {
				c.contains(fmt.Sprint(c.request(http.MethodPost, "/services/create", s, nil)), want)
				d := stackspec.Deploy{Spec: stackspec.Spec{Services: []api.ServiceSpec{s}}}
				c.contains(fmt.Sprint(c.request(http.MethodPost, "/shoal/v1/stacks/shop", d, nil)), want)
			})
		}
	})
}

func TestUpdateOfSettingsAloneIsChecked(t *testing.T) {
	run(t, func(c *cluster) {
		c.create(steady, 2)
		s := api.ServiceSpec{
			ServiceSpec: c.web().Spec,
			Scheduling:  &schedspec.Policy{Partition: 2},
		}
		c.quiet(func() {
			_, err := c.send(s)
			c.contains(fmt.Sprint(err), "invalid Scheduling.Partition")
		})
	})
}

// Version 0.1.0 accepted any label.
func TestLabelsFromBeforeTheUpgrade(t *testing.T) {
	run(t, func(c *cluster) {
		c.load(3)
		c.create(steady, 1)
		old := *c.web()
		old.Spec.Labels = map[string]string{autoscale.Label: "true"}
		c.store.Put(&old)
		c.scale(3)
		c.after(minute, 3)
		c.contains(c.status(), "inactive: the label is invalid")
	})
}

func TestSleepingDependencyDoesNotBlock(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("min=0,idle=1m", 0)
		app := spec("", 1)
		app.Name, app.DependsOn = "app", []api.Dependency{{Service: "web", Condition: api.Healthy}}
		c.post("/services/create", app)
		c.after(minute, 0)
		v := c.store.View()
		if got := query.ServiceStatus(v, v.ServiceByName("app")).RunningTasks; got != 1 {
			t.Errorf("%d tasks of the dependent run", got)
		}
	})
}

func TestDecisionsAreEvents(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve("110")
		c.create("http=http://queue,per-replica=10,max=20,up-replicas=20", 1)
		c.wait(minute)
		feed := events.NewFeed(c.store)
		go feed.Run(c.t.Context()) // it ends with the test
		c.wait(second)
		var got []string
		params := url.Values{"since": {"1"}, "until": {fmt.Sprint(time.Now().Unix())}, "filters": {`{"event":["autoscale"],"service":["web"]}`}}
		c.ok(feed.Events(c.t.Context(), params, func(m any) error {
			got = append(got, fmt.Sprint(m))
			return nil
		}))
		c.contains(strings.Join(got, "\n"), "decision:scale limit:capacity name:web replicas.new:8 replicas.old:1")
		c.contains(strings.Join(got, "\n"), "decision:limited limit:capacity message:needs 3 more CPUs")
	})
}

func TestUpdateWakesASleepingService(t *testing.T) {
	run(t, func(c *cluster) {
		deploy := func(image string) {
			s := spec("min=0,idle=1m", 1)
			s.TaskTemplate.ContainerSpec.Image = image
			c.post("/shoal/v1/stacks/shop", stackspec.Deploy{Spec: stackspec.Spec{Services: []api.ServiceSpec{s}}})
		}
		deploy("web:1")
		for c.wait(minute); c.web().Replicas() > 0; {
			c.wait(second)
		}
		deploy("web:1")
		if p, _ := query.Judge(c.store.View(), c.web(), time.Now()); !p.Converged || p.Desired != 0 {
			t.Errorf("just after it fell asleep: %+v", p)
		}
		deploy("web:2")
		c.after(0, 1)
		c.after(2*minute, 0)
		c.update(func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:3" })
		c.after(0, 1)
	})
}

func TestServiceStaysAwakeUntilItsDeployIsJudged(t *testing.T) {
	run(t, func(c *cluster) {
		s := spec("min=0,idle=10s", 1)
		s.TaskTemplate.ContainerSpec.Image = "unready"
		c.post("/shoal/v1/stacks/shop", stackspec.Deploy{Spec: stackspec.Spec{Services: []api.ServiceSpec{s}}, Timeout: 5 * minute})
		c.after(4*minute, 1)
		c.wait(2 * minute)
		c.contains(string(c.store.View().Stack("shop").Phase), string(stackspec.Failed))
	})
}

func TestSecretOfAPolicyIsInUse(t *testing.T) {
	run(t, func(c *cluster) {
		c.store.Put(statetest.Secret("s1", "token", 1))
		c.create("http=http://queue,target=1,secret=token,max=2", 1)
		c.contains(fmt.Sprint(c.request(http.MethodDelete, "/secrets/token", nil, nil)), "in use by the following service: web")
		c.ok(c.request(http.MethodDelete, autoscalerPath, nil, nil))
		c.ok(c.request(http.MethodDelete, "/secrets/token", nil, nil))
	})
}

func TestScaleDownKeepsRunningOrdinals(t *testing.T) {
	run(t, func(c *cluster) {
		s := spec("cpu=50%,min=3,max=3", 3)
		s.Run = &runspec.Spec{Identity: "web"}
		var nodes []state.Object
		for _, id := range []string{"h1", "h2", "h3"} {
			nodes = append(nodes, statetest.Node(id, func(n *state.Node) { n.Capabilities = assignment.Capabilities() }))
		}
		c.store.Put(nodes...)
		c.post("/services/create", s)
		c.after(minute, 3)
		var home state.Node
		for task := range c.store.View().Tasks() {
			if task.Slot == 1 {
				home = *c.store.View().Node(task.NodeID)
			}
		}
		c.pauseNodes()
		down := home
		statetest.Down(&down)
		c.store.Put(&down)
		c.update(func(s *swarm.ServiceSpec) { s.Labels[autoscale.Label] = "cpu=50%,min=1,max=1" })
		c.after(10*minute, 2)
		c.contains(c.history(), "a lower ordinal is not running")
		c.store.Put(&home)
		c.after(minute, 1)

		c.update(func(s *swarm.ServiceSpec) { delete(s.Labels, autoscale.Label) })
		c.store.Put(nodes...)
		c.scale(2)
		c.wait(minute)
		c.pauseNodes()
		c.store.Put(&down)
		c.contains(c.scale(1), `stops running ones; to keep them, run "shoal service scale web=2"`)
	})
}

// pauseNodes keeps the task of a failed node from starting elsewhere.
func (c *cluster) pauseNodes() {
	for n := range c.store.View().Nodes() {
		paused := *n
		statetest.Paused(&paused)
		c.store.Put(&paused)
	}
}

func TestOnlyTheAutoscalerPutsAServiceToSleep(t *testing.T) {
	run(t, func(c *cluster) {
		expect := func(when string, want bool) {
			if p, _ := query.Judge(c.store.View(), c.web(), time.Now()); p.Sleeping != want {
				t.Errorf("%s: %+v", when, p)
			}
		}
		c.create("min=0,idle=1m", 1)
		expect("running", false)
		c.after(2*minute, 0)
		expect("idle", true)
		c.connect()
		c.after(0, 1)
		c.scale(0)
		expect("scaled to 0 by hand", false)
	})
}

func TestHistoriesAttributeChangesToTheirDeploy(t *testing.T) {
	run(t, func(c *cluster) {
		deploy := func(image string, reset bool) string {
			s := spec("", 2)
			s.Autoscale = c.policy(steady)
			s.TaskTemplate.ContainerSpec.Image = image
			c.post("/shoal/v1/stacks/shop", stackspec.Deploy{Spec: stackspec.Spec{Services: []api.ServiceSpec{s}}, ResetReplicas: reset})
			v := c.store.View()
			number := v.Stack("shop").Revision
			if newest := query.RevisionsOf(v, c.web()).Revisions[0]; newest.StackRevision != number {
				t.Errorf("revision %d of the service belongs to %d of the stack, want %d", newest.Number, newest.StackRevision, number)
			}
			return strings.Join(query.RevisionChanges(v, "shop", number), "; ")
		}
		deploy("web:1", false)
		c.load(2.5)
		c.after(minute, 5)
		if got := deploy("web:2", false); got != "service web: image web:2" {
			t.Errorf("got %q", got)
		}
		c.after(minute, 5)
		c.update(func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:hotfix" })
		if byHand := query.RevisionsOf(c.store.View(), c.web()).Revisions[0]; byHand.StackRevision != 0 {
			t.Errorf("an update by hand belongs to revision %d of the stack", byHand.StackRevision)
		}
		c.after(minute, 5)
		c.contains(deploy("web:3", true), "deploy.replicas from 5 to 2")
	})
}
