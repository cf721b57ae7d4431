package release_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

func routedWeb(c *appspec.Content) {
	c.Spec.Services[0].Labels = map[string]string{"shoal.route": "a.test:80,tls=off"}
}

// breakOldVersionWith lets web:1 respond with errors while the database has a migration.
func (c *cluster) breakOldVersionWith(migration string) {
	c.setProgram("web:1", func(string, time.Duration, *rand.Rand) assignment.Response {
		for _, p := range c.store.View().VolumesOfClaim("shop_db") {
			if strings.Contains(c.data[p.Location.ID], migration) {
				return http.StatusInternalServerError
			}
		}
		return http.StatusOK
	})
}

func (c *cluster) firstSnapshot() string {
	byAge := func(a, b *state.VolumeSnapshot) int { return a.CreatedAt.Compare(b.CreatedAt) }
	return slices.MinFunc(slices.Collect(c.store.View().VolumeSnapshots("")), byAge).Name
}

func TestRollbackOnMigratedData(t *testing.T) {
	for name, tc := range map[string]struct {
		deploy  func(c *cluster, content appspec.Content) (failure string)
		job     part
		command string
		restore func(c *cluster)
	}{
		"stack": {
			deploy: func(c *cluster, content appspec.Content) string {
				c.changeStack("", stackspec.Deploy{Spec: content.Spec, Atomic: true, Prune: true})
				return c.stackMessage()
			},
			job: migrating("broken"), command: "shoal rollback --with-data --to 1 shop",
			restore: func(c *cluster) { c.changeStack("/rollback?with-data=true&to=1", struct{}{}) },
		},
		"chart": {
			deploy: func(c *cluster, content appspec.Content) string {
				c.start("", c.deploy(content))
				return c.finish().Error
			},
			job: migration("broken"), command: "shoal app rollback --with-data shop",
			restore: func(c *cluster) { c.succeeds("/rollback", appspec.Rollback{WithData: true}) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.breakOldVersionWith("broken")
				c.equal("first deploy", tc.deploy(c, chart("web:1", routedWeb)), "")
				c.wait(time.Minute)
				c.contains(tc.deploy(c, chart("web:2", routedWeb, tc.job)), "the restored version runs, but GET a.test/ gets the status 500", tc.command)
				snapshot := c.firstSnapshot()
				c.wait(time.Minute)
				c.contains(tc.deploy(c, chart("web:3", routedWeb, tc.job)), "status 500", snapshot, tc.command) // a retry
				if name == "stack" {
					c.contains(tc.deploy(c, chart("web:1", routedWeb)), "status 500") // the files of the old version repair nothing
				}

				c.wait(time.Minute)
				c.elect()
				c.wait(time.Minute)
				problem := c.problem(notify.RollbackFailed)
				c.contains(fmt.Sprint(problem), "critical", "status 500", "shop_migrate", snapshot, tc.command)

				tc.restore(c)
				c.wait(5 * time.Minute)
				c.equal("data and problem", c.volume("shop_db")+c.problem(notify.RollbackFailed).Summary, "1;1;")
			})
		})
	}
}

// The old version is already broken when its successor is compared with it.
func TestRollbackAfterAHookThatSucceeded(t *testing.T) {
	for name, rollBack := range map[string]func(c *cluster){
		"automatic": func(c *cluster) { c.fails("", c.deploy(chart("broken", routedWeb, migration("job:m"))), "status 500") },
		"manual": func(c *cluster) {
			c.succeeds("", c.deploy(chart("web:2", routedWeb, migration("job:m"))))
			c.wait(time.Minute)
			c.fails("/rollback", appspec.Rollback{}, "status 500")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.breakOldVersionWith("m;")
				c.succeeds("", c.deploy(chart("web:1", routedWeb)))
				c.wait(time.Minute)
				rollBack(c)
				c.wait(time.Minute)
				c.contains(fmt.Sprint(c.problem(notify.RollbackFailed)), "critical", "shop_migrate", c.firstSnapshot(), "shoal app rollback --with-data shop")
			})
		})
	}
}

func TestServiceRollbackOnConvertedData(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.deploys(stackspec.Deployed, stackOf("web:1", dbImage("db:2")))
		c.wait(time.Minute)
		c.ok(c.updateDatabase("db:3"))
		c.wait(time.Minute)
		c.locked(func() { c.failing = []string{"db:2"} })
		db := get[api.Service](c, "/services/shop_db")
		c.post(fmt.Sprint("/services/shop_db/update?rollback=previous&version=", db.Version.Index), db.Spec)
		c.wait(3 * time.Minute)
		c.contains(fmt.Sprint(c.problem(notify.RollbackFailed)), "critical", "service shop_db", "shoal volume snapshot restore --only shop_db")

		byHand := c.store.View().LastServiceRevision("shop")
		c.ok(c.request(http.MethodPost, shopStack+"/rollback?with-data=true", struct{}{}, nil))
		c.locked(func() { c.failing = nil })
		if got := c.store.View().Stack("shop").Revision; got <= byHand {
			c.t.Errorf("the rollback with data has revision %d, after the service's rollback had %d", got, byHand)
		}
		c.wait(3 * time.Minute)
		c.equal("data and problem", c.volume("shop_db")+c.problem(notify.RollbackFailed).Summary, "1;2;2;")
	})
}

func TestRollbackWithDataWaitsForAServiceThatWasDown(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.locked(func() { c.failing = []string{"db:1"} })
		c.wait(time.Second)
		c.fails("", c.deploy(chart("web:1", dbImage("broken"))))
		c.wait(3 * time.Minute)
		c.contains(fmt.Sprint(c.problem(notify.RollbackFailed)), "shoal app rollback --with-data shop")
		c.fails("/rollback", appspec.Rollback{WithData: true}, "shop_db")
	})
}

func TestFailedFirstDeployOnOldDataNamesTheSnapshot(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.ok(c.request(http.MethodDelete, shopStack, nil, nil))
		c.wait(time.Minute)
		c.post(shopStack, stackOf("web:1", dbImage("broken")))
		c.until("the failure", func() bool { return c.store.View().Stack("shop").Phase == stackspec.RollingBack })
		c.contains(c.stackMessage(), "shoal volume snapshot restore --only shop_db "+c.firstSnapshot())
	})
}

func TestRollbackWithDataOfAStackFromDocker(t *testing.T) {
	run(t, func(c *cluster) {
		db := storing("shop_db", namedVolume("shop_data", "shop")).Spec.Services[0]
		db.Labels = map[string]string{stackspec.Label: "shop"}
		c.post("/services/create", db)
		c.wait(time.Minute)
		c.ok(c.updateDatabase("db:2"))
		c.wait(time.Minute)
		c.refused(shopStack+"/rollback?with-data=true", struct{}{}, "rollback --detach shop_db && shoal volume snapshot restore --only shop_data "+c.firstSnapshot())
	})
}

func TestRollbackNamesTheVolumeThatItLeaves(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, storing("shop_db", namedVolume("shop_data", "shop")))
		c.post("/shoal/v1/volume-claims", volumespec.Claim{Name: "shop_new"})
		c.deploys(stackspec.Deployed, storing("shop_db", namedVolume("shop_new", "shop")))
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack+"/rollback", struct{}{}, &plan))
		c.contains(fmt.Sprint(plan.Warnings), "returns to volume shop_data at /data", "stays in volume shop_new")
	})
}
