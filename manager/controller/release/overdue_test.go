package release_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/jobspec"
	"shoal/api/notify"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/manager/controller/gitsource"
	"shoal/raftstore/state"
)

// runFix sends the request of the command in a problem's fix, and waits for its effects.
func (c *cluster) runFix(fix string) {
	c.t.Helper()
	command, _, _ := strings.Cut(fix, " #")
	words := strings.Fields(command)
	if len(words) < 4 {
		c.t.Fatalf("%q is not a command", fix)
	}
	name := words[len(words)-1]
	edit := func(change func(*api.ServiceSpec)) {
		s := get[api.Service](c, "/services/"+name)
		change(&s.Spec)
		c.post(fmt.Sprint("/services/", name, "/update?version=", s.Version.Index), s.Spec)
	}
	switch words[1] + " " + words[2] {
	case "stack rollback":
		c.post("/shoal/v1/stacks/"+name+"/rollback", nil)
	case "stack rm":
		c.ok(c.request(http.MethodDelete, "/shoal/v1/stacks/"+name, nil, nil))
	case "app rollback":
		c.post("/shoal/v1/releases/"+name+"/rollback", appspec.Rollback{})
	case "app cancel":
		c.post("/shoal/v1/releases/"+name+"/cancel", nil)
	case "volume operation":
		c.ok(c.request(http.MethodDelete, "/shoal/v1/volume-operations/"+name, nil, nil))
	case "service rollback":
		c.post("/shoal/v1/services/"+name+"/rollback?to="+words[4], nil)
	case "service abort", "service promote", "service resume":
		c.post("/shoal/v1/services/"+name+"/"+words[2], nil)
	case "service rm":
		c.ok(c.request(http.MethodDelete, "/services/"+name, nil, nil))
	case "service scale":
		name = strings.TrimSuffix(name, "=1")
		edit(func(s *api.ServiceSpec) { s.Mode.Replicated.Replicas = new(uint64(1)) })
	case "service restart":
		edit(func(s *api.ServiceSpec) { s.TaskTemplate.ForceUpdate++ })
	case "service update":
		c.equal("option", words[3]+" "+words[4], "--network-rm shop_default")
		edit(func(s *api.ServiceSpec) { s.TaskTemplate.Networks = nil })
	case "job stop":
		c.post("/shoal/v1/jobs/"+words[3]+"/stop?run="+name, nil)
	default:
		c.t.Fatalf("the test cannot run %q", fix)
	}
	c.wait(time.Minute)
}

// passDay runs the leader for the first and the last half hour. In between, only the time passes.
func (c *cluster) passDay() {
	c.wait(30 * time.Minute)
	c.term.Stop()
	c.wait(23 * time.Hour)
	c.elect()
	c.wait(30 * time.Minute)
}

func unready(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "unready" }

// stalls has a way to stall each kind of wait, by the start of its problem's summary.
func stalls() map[string]func(*cluster) {
	return map[string]func(*cluster){
		"the deploy of stack shop has made no progress": func(c *cluster) { c.post(shopStack, withEndlessJob(c.webStack("web:1"))) },
		"the deploy of stack new has made no progress": func(c *cluster) {
			d := writer("new_db")
			endless(&d.Spec.Services[0])
			c.post("/shoal/v1/stacks/new", d)
		},
		"the update of service shop_web has made no progress": func(c *cluster) { c.editWeb(unready) },
		"the update of service shop_web has been paused": func(c *cluster) {
			c.editWeb(func(s *api.ServiceSpec) {
				s.TaskTemplate.ContainerSpec.Image = "web:2"
				s.UpdateConfig = &swarm.UpdateConfig{Monitor: 30 * time.Second}
			})
			c.post("/shoal/v1/services/shop_web/pause", nil)
		},
		"the update of service shop_web has been waiting for its promotion": func(c *cluster) {
			c.post(shopStack, c.webStack("web:2", blueGreen, func(s *api.ServiceSpec) { s.Strategy.BlueGreen.Promote = rollout.PromoteManual }))
		},
		"the removal of stack shop has been waiting": func(c *cluster) {
			guest := service("", "guest:1")
			guest.Name = "guest"
			c.post("/services/create", guest)
			c.ok(c.request(http.MethodDelete, shopStack, nil, nil))
		},
		"the upgrade of release shop has been in one step": func(c *cluster) {
			c.runFix("shoal stack rm shop")
			c.succeeds("", c.deploy(chart("web:1")))
			c.locked(func() { c.copiesHang = true })
			c.start("", c.deploy(chart("web:2", migration("job:m"))))
		},
		"the sync of stack shop with Git has been waiting": func(c *cluster) {
			c.push(c.webStack("web:2"))
			c.wait(time.Minute)
			c.apply(gitsource.PlanSync(c.store.View(), "shop"))
		},
		"a run of job shop_dump has been running": func(c *cluster) {
			dump := service("dump", "endless")
			dump.Labels = map[string]string{jobspec.Label: "*/10 * * * *"}
			dump.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
			c.post("/services/create", dump)
		},
	}
}

func TestAStalledWaitIsAProblemUntilItsFix(t *testing.T) {
	for summary, stall := range stalls() {
		t.Run(summary, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.changeStack("", c.webStack("web:1"))
				stall(c)
				c.wait(8 * time.Minute)
				c.equal("before its limit", c.problem(notify.WaitOverdue).Summary, "")
				c.passDay()
				problem := c.problem(notify.WaitOverdue)
				c.contains(problem.Summary, summary, " for over ")
				c.equal("has a reason", fmt.Sprint(problem.Cause != ""), "true")
				c.runFix(problem.Fix)
				if c.store.View().GitSource("shop") != nil { // the new task polls
					c.push(c.webStack("web:3"))
					c.wait(time.Minute)
				}
				c.equal("after "+problem.Fix, c.problem(notify.WaitOverdue).Summary, "")
			})
		})
	}
}

// The printed commands only show the cause, which is on a node.
func TestAWaitForANodeIsAProblemUntilItsRepair(t *testing.T) {
	for summary, setStalled := range map[string]func(*cluster, bool){
		"service shop_worker has been stopping": func(c *cluster, isStalled bool) {
			c.locked(func() { c.stopsHang = isStalled })
			c.post(shopStack+"/stop", nil)
		},
		"the rollback of service shop_worker has made no progress": func(c *cluster, isStalled bool) {
			if !isStalled {
				c.editNode("h2", func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityActive })
				return
			}
			c.drain("h2")
			c.post("/shoal/v1/services/shop_worker/rollback", nil)
		},
	} {
		t.Run(summary, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.changeStack("", c.withWorker("web:1", "worker:1", "h2"))
				c.changeStack("", c.withWorker("web:1", "worker:2", "h1"))
				c.runFix("shoal service rm shop_web")
				setStalled(c, true)
				c.passDay()
				c.contains(c.problem(notify.WaitOverdue).Summary, summary)
				setStalled(c, false)
				c.wait(time.Minute)
				c.equal("after the repair", c.problem(notify.WaitOverdue).Summary, "")
			})
		})
	}
}

func TestADeployGivesAMigrationAnHour(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		migration := service("migrate", "endless")
		migration.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
		d := c.webStack("web:1")
		d.Spec.Services = append(d.Spec.Services, migration)
		c.post(shopStack, d)
		c.wait(time.Hour)
		c.equal("after an hour", c.problem(notify.WaitOverdue).Summary, "")
		c.wait(15 * time.Minute)
		c.contains(c.problem(notify.WaitOverdue).Cause, "shop_migrate")
	})
}

// withWorker returns a stack with a web server, and a worker that is tied to a node.
func (c *cluster) withWorker(web, worker, node string) stackspec.Deploy {
	d := c.webStack(web)
	s := service("worker", worker)
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.id==" + node}}
	d.Spec.Services = append(d.Spec.Services, s)
	d.Timeout = 2 * time.Minute
	return d
}

func (c *cluster) drain(node string) {
	c.editNode(node, func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityDrain })
	c.wait(time.Minute)
}

func TestARollbackThatCannotConvergeFails(t *testing.T) {
	for want, next := range map[stackspec.Phase]func(*cluster){
		stackspec.Deployed: func(c *cluster) { c.push(c.withWorker("web:1", "worker:2", "h1")) },
		stackspec.Stopped:  func(c *cluster) { c.post(shopStack+"/stop", nil) },
	} {
		runWithMesh(t, func(c *cluster) {
			c.push(c.withWorker("web:1", "worker:1", "h2"))
			c.wait(time.Minute)
			c.drain("h2")
			c.push(c.withWorker("web:1", "worker:2", "h2"))
			c.wait(15 * time.Minute)
			c.stackIs(stackspec.RollingBack, "")
			c.wait(10 * time.Minute)
			c.stackIs(stackspec.Failed, "then the rollback failed")
			next(c)
			c.wait(time.Minute)
			c.stackIs(want, "")
		})
	}
}

func TestALongRollbackThatMakesProgressSucceeds(t *testing.T) {
	slow := func(s *api.ServiceSpec) {
		s.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(6))}
		s.RollbackConfig = &swarm.UpdateConfig{Parallelism: 1, Delay: 5 * time.Minute}
	}
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.webStack("web:1", slow))
		c.changeStack("", c.webStack("web:2", slow))
		c.post(shopStack+"/rollback", nil)
		c.wait(24 * time.Minute)
		c.stackIs(stackspec.RollingBack, "")
		c.wait(10 * time.Minute)
		c.stackIs(stackspec.RolledBack, "")
	})
}

func TestADeployIsNotBlamedForAServiceThatWasDown(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.withWorker("web:1", "worker:1", "h2"))
		c.drain("h2")
		c.changeStack("", c.withWorker("web:2", "worker:1", "h2"))
		c.stackIs(stackspec.Deployed, "")
		c.changeStack("", c.withWorker("broken", "worker:1", "h2"))
		c.stackIs(stackspec.RolledBack, "shop_web")

		c.changeStack("", c.withWorker("web:2", "worker:1", "h1"))
		c.locked(func() { c.failing = []string{"worker:1"} })
		c.wait(2 * time.Minute)
		c.changeStack("", c.withWorker("broken", "worker:1", "h1"))
		c.stackIs(stackspec.RolledBack, "shop_web")

		// A version that has never worked is no excuse for the next deploy.
		for _, web := range []string{"web:3", "web:4"} {
			d := c.withWorker(web, "unready", "h1")
			d.Atomic = false
			c.changeStack("", d)
			c.stackIs(stackspec.Failed, "shop_worker")
		}
	})
}

func endless(s *api.ServiceSpec) {
	s.TaskTemplate.ContainerSpec.Image = "endless"
	s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}}
}

func withEndlessJob(d stackspec.Deploy) stackspec.Deploy {
	job := service("migrate", "")
	endless(&job)
	d.Spec.Services = append([]api.ServiceSpec{job}, d.Spec.Services...)
	return d
}

func TestADeployEndsWithoutProgress(t *testing.T) {
	for name, tc := range map[string]struct {
		deploy func(*cluster) stackspec.Deploy
		want   stackspec.Phase
	}{
		"a task that never gets ready": {func(c *cluster) stackspec.Deploy { return c.webStack("unready") }, stackspec.RolledBack},
		"a running job":                {func(c *cluster) stackspec.Deploy { return withEndlessJob(c.webStack("web:1")) }, stackspec.Deploying},
		"a longer timeout": {func(c *cluster) stackspec.Deploy {
			d := c.webStack("unready")
			d.Timeout = 3 * time.Hour
			return d
		}, stackspec.Deploying},
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.changeStack("", c.webStack("web:1"))
				c.post(shopStack, tc.deploy(c))
				c.wait(9 * time.Minute)
				c.equal("before the limit", string(c.store.View().Stack("shop").Phase), string(stackspec.Deploying))
				c.wait(80 * time.Minute)
				s := c.store.View().Stack("shop")
				c.equal("after the limit", string(s.Phase), string(tc.want))
				if tc.want == stackspec.RolledBack {
					c.contains(s.Message, "has made no progress for 10m")
				}
			})
		})
	}
}

func TestADeployOutlastsAnOutageOfTheCluster(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.webStack("web:1"))
		c.ok(c.request(http.MethodPost, shopStack, c.webStack("web:2"), nil))
		c.term.Stop()
		c.wait(time.Hour)
		c.elect()
		c.wait(3 * time.Minute)
		c.equal("phase and image", string(c.store.View().Stack("shop").Phase)+" "+c.webImage(), "deployed web:2")
	})
}
