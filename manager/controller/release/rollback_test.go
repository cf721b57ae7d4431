package release_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/docker/docker/api/types/container"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
)

const shopStack = "/shoal/v1/stacks/shop"

// awaitedJob adds a job that web waits for.
func awaitedJob(image string) part {
	return func(c *appspec.Content) {
		job := service("migrate", image)
		job.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
		job.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
		web := &c.Spec.Services[0]
		web.DependsOn = append(web.DependsOn, api.Dependency{Service: job.Name, Condition: api.Completed, Restart: true})
		c.Spec.Services = append(c.Spec.Services, job)
	}
}

// changeStack sends a deploy or a rollback, and returns the phase that it ends in.
func (c *cluster) changeStack(path string, in any) stackspec.Phase {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, shopStack+path, in, nil))
	for range 600 {
		c.wait(time.Second)
		if phase := c.store.View().Stack("shop").Phase; phase != stackspec.Deploying && phase != stackspec.RollingBack {
			return phase
		}
	}
	c.t.Fatalf("the stack is stuck: %+v", get[stackspec.Stack](c, shopStack))
	return ""
}

// serving returns the images of web's running tasks.
func (c *cluster) serving() (images string) {
	v := c.store.View()
	for t := range v.TasksOfService(v.ServiceByName("shop_web").ID) {
		if t.Status.State == taskstate.Running && t.Desired == taskstate.Running {
			images += v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image
		}
	}
	return images
}

// operator deploys at random, and knows which release must run.
type operator struct {
	*cluster
	good   []int // releases that worked and were not rolled back
	failed bool  // the stack was left failed
}

func numbered(n int) stackspec.Spec {
	return chart(fmt.Sprint("web:", n), awaitedJob(fmt.Sprint("migrate:", n))).Spec
}

func (o *operator) deployGood(n int) {
	o.equal("phase", string(o.changeStack("", stackspec.Deploy{Spec: numbered(n), Atomic: true})), string(stackspec.Deployed))
	o.good, o.failed = slices.Compact(append(o.good, n)), false
}

// deployBad deploys a release whose migration or web server fails.
func (o *operator) deployBad(n int, failing string, atomic bool) {
	o.locked(func() { o.failing = append(o.failing, fmt.Sprint(failing, ":", n)) })
	o.failed = o.changeStack("", stackspec.Deploy{Spec: numbered(n), Atomic: atomic}) == stackspec.Failed
	if started := o.starts(); o.failed == atomic || strings.Count(started, "migrate=") != 1 {
		o.t.Fatalf("release %d: atomic %v, failed %v, started %s", n, atomic, o.failed, started)
	}
}

// rollBack fails if outage is set: the target cannot start for a while.
func (o *operator) rollBack(outage bool) {
	remaining := o.good
	if !o.failed {
		remaining = remaining[:len(remaining)-1]
	}
	if len(remaining) == 0 {
		o.refused(shopStack+"/rollback", struct{}{}, "no previous revision that worked")
		return
	}
	if outage {
		o.locked(func() { o.failing = append(o.failing, fmt.Sprint("web:", remaining[len(remaining)-1])) })
		defer o.locked(func() { o.failing = o.failing[:len(o.failing)-1] })
	} else {
		o.good = remaining
	}
	o.failed = o.changeStack("/rollback", struct{}{}) == stackspec.Failed
	if started := o.starts(); o.failed != outage || strings.Contains(started, "migrate=") {
		o.t.Fatalf("rollback: outage %v, started %s: %+v", outage, started, get[stackspec.Stack](o.cluster, shopStack))
	}
}

func (o *operator) check(step int) {
	o.starts()
	if !o.failed {
		o.equal(fmt.Sprint("web after step ", step), o.serving(), fmt.Sprint("web:", o.good[len(o.good)-1]))
	}
}

func TestRandomDeploysAndRollbacks(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			run(t, func(c *cluster) {
				random, o := rand.New(rand.NewPCG(seed, 0)), &operator{cluster: c}
				o.deployGood(0)
				o.check(0)
				for step := 1; step <= 12; step++ { // all revisions stay in the history
					action := random.IntN(10)
					t.Logf("step %d: action %d, good %v, failed %v", step, action, o.good, o.failed)
					switch action {
					case 0, 1, 2:
						o.deployGood(step)
					case 3, 4, 5:
						o.deployBad(step, []string{"web", "migrate"}[random.IntN(2)], action != 5)
					case 6, 7, 8:
						o.rollBack(action == 8)
					default:
						c.elect()
					}
					o.check(step)
				}
			})
		})
	}
}

func TestRollbackTargetOutlastsTheHistoryLimit(t *testing.T) {
	run(t, func(c *cluster) {
		o := &operator{cluster: c}
		o.deployGood(1)
		o.deployGood(2)
		o.check(2)
		for n := 3; n < 20; n++ {
			o.deployBad(n, "web", true)
		}
		o.deployBad(20, "web", false)
		o.deployGood(2) // the same files again are not a different release
		o.check(2)
		o.rollBack(false)
		c.equal("web", c.serving(), "web:1")

		c.changeStack(fmt.Sprint("/rollback?rerun-jobs=true&to=", c.store.View().Stack("shop").Revision), struct{}{})
		c.contains(c.starts(), "migrate=migrate:1")
	})
}

func TestStackHistoryHasAuthorsAndMessages(t *testing.T) {
	run(t, func(c *cluster) {
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, stackspec.Deploy{Spec: numbered(1), Message: "first"}, &plan))
		c.wait(time.Minute)
		c.refused(shopStack, stackspec.Deploy{Spec: numbered(2), Message: strings.Repeat("x", 5000)}, "invalid Message")
		c.changeStack("", stackspec.Deploy{Spec: chart("broken").Spec, Atomic: true, Message: "second"})
		var got []string
		for _, r := range get[[]stackspec.Revision](c, shopStack+"/revisions") {
			got = append(got, r.Author+": "+r.Message)
		}
		c.equal("history", strings.Join(got, ", "), "automatic: revision 2 failed, unknown: second, unknown: first")
	})
}

func TestReleaseRollsBackToADifferentRevisionWithoutItsJobs(t *testing.T) {
	run(t, func(c *cluster) {
		for _, n := range []string{"1", "2", "2"} {
			c.succeeds("", c.deploy(chart("web:"+n, awaitedJob("migrate:"+n))))
		}
		c.starts()
		for range appspec.DefaultHistoryMax {
			c.fails("", c.deploy(chart("broken", awaitedJob("migrate:3"))))
			c.equal("web", c.serving(), "web:2")
		}
		c.succeeds("/rollback", appspec.Rollback{})
		c.equal("web", c.serving(), "web:1")
		if started := c.starts(); strings.Contains(started, "migrate:1") || strings.Contains(started, "migrate:2") {
			t.Errorf("a rollback ran a migration: %s", started)
		}
		c.succeeds("/rollback", appspec.Rollback{RerunJobs: true})
		c.contains(c.starts(), "migrate=migrate:2")
		c.succeeds("/rollback", appspec.Rollback{To: c.store.View().Release("shop").Applied, RerunJobs: true})
		c.contains(c.starts(), "migrate=migrate:2")
	})
}

func TestRollbackLeavesACompletedServiceAlone(t *testing.T) {
	run(t, func(c *cluster) {
		for n, web := range []string{"web:1", "broken"} {
			spec := chart(web, awaitedJob(fmt.Sprint("migrate:", n))).Spec
			spec.Services[2].Mode = swarm.ServiceMode{}
			c.starts()
			c.changeStack("", stackspec.Deploy{Spec: spec, Atomic: true})
		}
		if started := c.starts(); strings.Contains(started, "migrate:0") || c.serving() != "web:1" {
			t.Errorf("web runs %q after %s", c.serving(), started)
		}
	})
}

func TestNewerTranslationRunsNoJobAgain(t *testing.T) {
	run(t, func(c *cluster) {
		c.upgradeNodes()
		deploy := func(n int, check *container.HealthConfig) string {
			spec := numbered(n)
			job := &spec.Services[2]
			job.Run, job.TaskTemplate.ContainerSpec.Healthcheck = &runspec.Spec{MainName: "migrate"}, check
			c.changeStack("", stackspec.Deploy{Spec: spec})
			return c.starts()
		}
		off := &container.HealthConfig{Test: []string{"NONE"}}
		c.contains(deploy(1, nil), "migrate:1")
		c.equal("started", deploy(1, off), "")
		c.contains(deploy(2, off), "migrate:2")
	})
}
