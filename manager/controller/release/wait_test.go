package release_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/api/appspec"
	"shoal/api/jobspec"
)

func waitAfterHooks(d *appspec.Deploy) { d.Wait = appspec.WaitAfterHooks }

func TestPostHookRunsBeforeTheServicesAreReady(t *testing.T) {
	run(t, func(c *cluster) {
		request := c.deploy(chart("web:1", hook("schema", "job", 0, appspec.PostInstall)), waitAfterHooks)
		c.locked(func() { c.failing = []string{"web:1"} })
		c.start("", request)
		c.wait(30 * time.Second)
		c.contains(c.starts(), "schema=job")
		c.locked(func() { c.failing = nil })
		c.elect()
		op := c.finish()
		c.equal("steps", op.Error+fmt.Sprint(op.Steps), "[deploy services post-install hook shop_schema wait for services]")
	})
}

func TestPostHookThatNeedsTheServicesRunsAgain(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.failing = []string{"job"} })
		c.start("", c.deploy(chart("web:1", hook("seed", "job", 0, appspec.PostInstall)), waitAfterHooks))
		op := c.finish(func() {
			if c.store.View().Release("shop").Operation.Steps[1].Error != "" {
				c.locked(func() { c.failing = nil })
			}
		})
		c.equal("steps", op.Error+fmt.Sprint(op.Steps), "[deploy services wait for services post-install hook shop_seed]")

		broken := hook("seed", "broken", 0, appspec.PostUpgrade)
		c.fails("", c.deploy(chart("web:2", broken), waitAfterHooks), "post-upgrade hook shop_seed")
		c.fails("", c.deploy(chart("broken", broken), waitAfterHooks), "post-upgrade hook shop_seed", "; then wait for services: service shop_web")
		c.equal("services", c.services(), "db=db:1 web=web:1")
	})
}

func TestPostHookThatHadReadyServicesRunsOnce(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.starts()
		c.fails("", c.deploy(chart("web:1", hook("seed", "broken", 0, appspec.PostUpgrade)), waitAfterHooks), "post-upgrade hook shop_seed")
		c.equal("containers", c.starts(), "seed=broken")
		c.equal("history", c.history(), "1:superseded 2:failed 3:deployed")

		retries := func(content *appspec.Content) {
			s := &content.Hooks[0].Service
			s.TaskTemplate.RestartPolicy, s.Job = nil, &jobspec.Policy{Retries: new(6)}
		}
		request := c.deploy(chart("web:2", hook("seed", "broken", 0, appspec.PostUpgrade), retries), waitAfterHooks)
		request.Timeout = 20 * time.Minute
		op := c.fails("", request, "post-upgrade hook shop_seed")
		c.equal("attempts, timed out", fmt.Sprint(strings.Count(c.starts(), "seed="), op.TimedOut), "7 false")
	})
}

func TestOperationsWithoutWaiting(t *testing.T) {
	run(t, func(c *cluster) {
		first := chart("broken")
		first.Settings = &appspec.Settings{IgnoreKinds: []string{"Widget"}}
		c.refused(shop, c.deploy(first, func(d *appspec.Deploy) { d.Wait = "soon" }), "invalid Wait")
		c.succeeds("", c.deploy(first, func(d *appspec.Deploy) { d.Wait = appspec.WaitNever }))
		c.succeeds("", c.deploy(chart("web:2")))
		c.succeeds("/rollback", appspec.Rollback{Wait: appspec.WaitNever})
		c.equal("settings", fmt.Sprint(get[appspec.Content](c, shop+"/revisions/3").Settings.IgnoreKinds), "[Widget]")
	})
}
