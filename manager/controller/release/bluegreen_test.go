package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

func TestBlueGreenSwitchesAStackTogether(t *testing.T) {
	for _, back := range []string{shopWeb + "/abort", shopStack + "/abort", shopStack + "/rollback"} {
		runWithMesh(t, func(c *cluster) {
			deploy := func(web, other string) stackspec.Deploy {
				d := c.gradual("auto,preview=next.test", web, other)
				d.Spec.Services[0].Strategy = &rollout.Strategy{BlueGreen: &rollout.BlueGreen{Promote: rollout.PromoteManual}}
				d.Spec.Services[1].DependsOn = []api.Dependency{{Service: "shop_web", Condition: api.Started, Restart: true}}
				return d
			}
			c.changeStack("", deploy("v1", "a1"))
			c.post(shopStack, deploy("v2", "a2"))
			c.wait(10 * time.Minute)
			c.runs("(a2)=4 (v2)=4 a1=4 v1=4")
			c.contains(c.routes(), "next.test=shop_api:80")
			c.starts()
			c.post(shopWeb+"/promote", nil)
			c.runs("(a1)=4 (v1)=4 a2=4 v2=4")
			c.stackIs(stackspec.Deployed, "")
			c.equal("one change", fmt.Sprint(c.web().Version), fmt.Sprint(c.store.View().ServiceByName("shop_api").Version))
			c.elect()
			c.post(back, nil)
			c.runs("a1=4 v1=4")
			c.stackIs(stackspec.RolledBack, "")
			c.equal("started", c.starts(), "")
		})
	}
}

func TestBlueGreenRetainsOneSetWithItsSecrets(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		first := appspec.Content{Spec: c.gradual("auto", "v1").Spec}
		password("shop_key", "only for v1")(&first)
		c.changeStack("", stackspec.Deploy{Spec: first.Spec})
		fewer := c.gradual("auto", "v2")
		fewer.Spec.Services[0].Mode = swarm.ServiceMode{}
		c.changeStack("", fewer)
		c.runs("(v1)=4 v2=1")
		c.contains(fmt.Sprint(c.request(http.MethodDelete, "/secrets/shop_key", nil, nil)), "is in use")
		c.changeStack("", c.gradual("auto", "v3"))
		c.runs("(v2)=4 v3=4")
		c.wait(11 * time.Minute)
		c.runs("v3=4")
		c.refused(shopWeb+"/abort", nil, "is not being updated")
	})
}

func TestFailedTaskAbortsAllBlueGreenUpdatesOfAStack(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("auto", "v1", "a1"))
		d := c.gradual("auto", "broken", "a2")
		d.Atomic = false
		c.post(shopStack, d)
		c.stackIs(stackspec.Failed, "task shop_web.")
		c.runs("a1=4 v1=4")
	})
}

func TestBlueGreenKeepsSlotsWithGaps(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("retain=0s", "v1"))
		moved := *slices.Collect(c.store.View().TasksOfSlot(c.web().ID, 2))[0]
		moved.Slot = 7
		c.store.Put(&moved)
		c.changeStack("", c.gradual("retain=0s", "v2"))
		c.runs("v2=4")
		c.equal("tasks of slot 2", fmt.Sprint(len(slices.Collect(c.store.View().TasksOfSlot(c.web().ID, 2)))), "0")
	})
}

func TestPreviewKeepsRestrictionsAndNeedsAGrant(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web a.test:80,allow=192.0.2.0/24"))
		next := *c.web()
		next.Strategy = &rollout.Strategy{BlueGreen: &rollout.BlueGreen{Preview: "Next.Example"}}
		rights := &access.Rights{Role: access.Deployer, Stacks: []string{"shop"}, Grants: []access.Grant{"host:*.test"}}
		c.contains(fmt.Sprint(rbac.Admit(c.store.View(), rights, []state.Change{state.Put(&next)})), "the grant host:next.example")
		c.editWeb(func(s *api.ServiceSpec) { s.Strategy = next.Strategy })
		preview := c.web().ActiveRoutes[1]
		c.equal("preview", fmt.Sprint(preview, preview.Preview), "host=next.example,port=80,allow=192.0.2.0/24 true")
	})
}

func TestAbortedVersionDoesNotReturn(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("auto", "v1", "a1"))
		c.changeStack("", c.gradual("auto", "v2", "a1"))
		c.post(shopStack, c.gradual("manual,retain=0s", "v2", "a2"))
		c.refused(shopWeb+"/abort", nil, "a later deploy in progress")
		c.changeStack("/promote", nil)
		c.post(shopWeb+"/abort", nil)
		c.runs("a2=4 v1=4")
		c.changeStack("", c.gradual("auto", "broken", "a2"))
		c.runs("a2=4 v1=4")
	})
	runWithMesh(t, func(c *cluster) {
		for _, image := range []string{"v1", "v2"} {
			content := chart(image)
			content.Spec = c.gradual("auto", image).Spec
			c.succeeds("", c.deploy(content))
		}
		c.starts()
		c.refused(shopStack+"/abort", nil, "shoal app rollback shop")
		c.succeeds("/rollback", appspec.Rollback{})
		c.runs("v1=4")
		c.equal("started", c.starts(), "")
	})
}

func TestNoSwitchBackToFailingTasks(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("auto", "v1"))
		c.changeStack("", c.gradual("auto", "v2"))
		c.locked(func() { c.failing = []string{"v1"} })
		c.wait(2 * time.Minute)
		c.refused(shopStack+"/abort", nil, "no old task of service shop_web is ready")
		c.post(shopWeb+"/rollback", nil)
		if ready := query.ServiceStatus(c.store.View(), c.web()).RunningTasks; ready < 2 {
			t.Errorf("the failed rollback has left %d tasks", ready)
		}
	})
}
