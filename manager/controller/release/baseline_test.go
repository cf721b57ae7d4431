package release_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// needsDatabase fails while shop_db has no ready task.
func (c *cluster) needsDatabase(p program) program {
	return func(path string, age time.Duration, random *rand.Rand) assignment.Response {
		v := c.store.View()
		isReady := func(t *state.Task) bool { return disruption.Available(v, t) }
		if db := v.ServiceByName("shop_db"); db == nil || !slices.ContainsFunc(slices.Collect(v.TasksOfService(db.ID)), isReady) {
			return http.StatusInternalServerError
		}
		return p(path, age, random)
	}
}

func TestReleasesTogetherWithTheDatabase(t *testing.T) {
	for status, want := range map[assignment.Response]stackspec.Phase{
		http.StatusOK:                  stackspec.Deployed,
		http.StatusUnauthorized:        stackspec.Deployed,
		http.StatusInternalServerError: stackspec.RolledBack,
		http.StatusNotFound:            stackspec.RolledBack,
		http.StatusForbidden:           stackspec.RolledBack,
		assignment.RedirectLoop:        stackspec.RolledBack,
	} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				stack := func(tag string) stackspec.Deploy {
					d := c.webStack("web:" + tag)
					d.Spec.Services = append(d.Spec.Services, service("db", "db:"+tag))
					return d
				}
				c.setProgram("web:1", c.needsDatabase(always(http.StatusOK)))
				c.setProgram("web:2", c.needsDatabase(always(status)))
				c.deploys(stackspec.Deployed, stack("1"))
				c.locked(func() { c.site.checkTime = 2500 * time.Millisecond }) // the database could stop meanwhile
				c.deploys(want, stack("2"))
				c.equal("baseline", fmt.Sprint(c.store.View().Verdict(c.web().ID).Baseline.Found), "[a.test]")
			})
		})
	}
}

func TestTheLastResultStandsInForAnOldTask(t *testing.T) {
	for _, status := range []assignment.Response{http.StatusInternalServerError, http.StatusNotFound} {
		runWithSite(t, func(c *cluster) {
			c.setProgram("web:2", always(status))
			c.deploys(stackspec.Deployed, c.webStack("web:1"))
			c.wait(time.Minute)
			killed := *c.store.View().Task(c.readyTask())
			killed.Status.State = taskstate.Failed
			c.store.Put(&killed)
			c.deploys(stackspec.RolledBack, c.webStack("web:2"))
		})
	}
}

func TestAnOutageDuringAnUpdate(t *testing.T) {
	for lasts, want := range map[time.Duration]stackspec.Phase{4 * time.Minute: stackspec.Deployed, 6 * time.Minute: stackspec.Failed} {
		runWithSite(t, func(c *cluster) {
			c.deploys(stackspec.Deployed, c.webStack("web:1"))
			c.setProgram("web:2", always(http.StatusInternalServerError))
			c.ok(c.request(http.MethodPost, shopStack, c.webStack("web:2"), nil))
			c.wait(3 * time.Second)
			c.setProgram("web:1", always(http.StatusInternalServerError))
			c.wait(lasts)
			if want == stackspec.Failed {
				c.stackIs(want, "the old one fails now too")
				return
			}
			c.setProgram("web:1", nil)
			c.setProgram("web:2", nil)
			c.wait(30 * time.Second)
			c.stackIs(want, "")
		})
	}
}

func TestAStoppedDatabaseIsNotTheFaultOfAnUpdate(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		d := c.webStack("web:1")
		d.Spec.Services = append(d.Spec.Services, service("db", "db:1"))
		c.setProgram("web:1", c.needsDatabase(always(http.StatusOK)))
		c.setProgram("web:2", changing(always(assignment.NoResponse), 20*time.Second, c.needsDatabase(always(http.StatusOK))))
		c.deploys(stackspec.Deployed, d)
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:2" })
		for _, replicas := range []uint64{0, 1} {
			db := get[api.Service](c, "/services/shop_db")
			db.Spec.Mode.Replicated.Replicas = &replicas
			c.post(fmt.Sprint("/services/shop_db/update?version=", db.Version.Index), db.Spec)
			c.wait(2 * time.Minute)
		}
		c.verdictIs(api.VerdictPassed, "")
	})
}

func TestANewTaskMustListenWhereTheOldOneDid(t *testing.T) {
	publishing := func(s *api.ServiceSpec) {
		s.Routes = nil
		s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{
			{TargetPort: 6379, PublishedPort: 6379},
			{TargetPort: closedPort, PublishedPort: closedPort},
			{TargetPort: 53, PublishedPort: 53, Protocol: swarm.PortConfigProtocolUDP},
		}}
	}
	runWithSite(t, func(c *cluster) {
		expected := func() string {
			v := c.store.View()
			return fmt.Sprint(c.web().ExpectedPorts(v.Verdict(c.web().ID), &state.Task{Revision: c.web().Revision}))
		}
		c.deploys(stackspec.Deployed, c.webStack("web:1", publishing))
		c.post(shopStack, c.webStack("unready", publishing))
		c.equal("during the update", expected(), "[6379]")
		c.deploys(stackspec.Deployed, c.webStack("web:2", publishing))
		c.equal("after it", expected(), "[]")
	})
}

func TestAnAutomaticUpdateThatRegresses(t *testing.T) {
	writes := withMount(mount.Mount{Type: mount.TypeVolume, Source: "shop_files", Target: "/data"})
	for name, test := range map[string]struct {
		author  string
		edit    func(*api.ServiceSpec)
		after   time.Duration
		image   string
		problem notify.Kind
	}{
		"without data": {stackspec.Automatic, onFirstNode, 2 * time.Minute, "web:1", notify.DeployFailed},
		"a new base":   {"git", onFirstNode, 2 * time.Minute, "web:1", notify.DeployFailed},
		"with data":    {stackspec.Automatic, writes, 2 * time.Minute, "web:2", notify.DeployRegressed},
		"by a user":    {"admin", onFirstNode, 2 * time.Minute, "web:2", notify.DeployRegressed},
		"too late":     {stackspec.Automatic, onFirstNode, 16 * time.Minute, "web:2", notify.ServiceCrashing},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, c.webStack("web:1", test.edit))
				c.deploys(stackspec.Deployed, c.webStack("web:2", test.edit))
				c.attribute(test.author, test.author == "git")
				c.wait(test.after)
				c.locked(func() { c.failing = []string{"web:2"} })
				c.wait(5 * time.Minute)
				c.equal("image", c.webImage(), test.image)
				if c.problem(test.problem).ID == "" {
					c.t.Errorf("no problem %s among %+v", test.problem, slices.Collect(c.store.View().Problems()))
				}
			})
		})
	}
}
