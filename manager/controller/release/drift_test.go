package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
)

// updateWeb does what "service update" does. A broken image stays in place.
func (c *cluster) updateWeb(image string, replicas uint64) {
	s := get[swarm.Service](c, "/services/shop_web")
	s.Spec.TaskTemplate.ContainerSpec.Image, s.Spec.Mode.Replicated.Replicas = image, &replicas
	if image == "broken" {
		s.Spec.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionPause}
	}
	c.ok(c.request(http.MethodPost, fmt.Sprint("/services/shop_web/update?version=", s.Version.Index), s.Spec, nil))
	for range 1800 { // as long as the command waits
		c.wait(100 * time.Millisecond)
		if status := c.store.View().ServiceByName("shop_web").UpdateStatus; status != nil && status.State == swarm.UpdateStateCompleted {
			break
		}
	}
	c.starts()
}

func TestRollbackAfterAManualChange(t *testing.T) {
	for name, test := range map[string]struct {
		image      string
		replicas   uint64
		failDeploy bool
		want       []string // after the automatic or first rollback, and after each further one
	}{
		"a failed deploy returns to a hotfix":      {"web:hotfix", 1, true, []string{"web:hotfix", "web:2", "web:1"}},
		"a failed deploy skips a broken change":    {"broken", 1, true, []string{"web:2", "web:1"}},
		"a failed deploy starts a stopped service": {"web:2", 0, true, []string{"web:2", "web:1"}},
		"a change that has never run is skipped":   {"broken", 0, true, []string{"web:2", "web:1"}},
		"a rollback undoes the change first":       {"broken", 1, false, []string{"web:2", "web:1"}},
		"a rollback does not return to the change": {"web:hotfix", 1, false, []string{"web:2", "web:1"}},
		"scaling is no change":                     {"web:2", 3, false, []string{"web:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				o := &operator{cluster: c}
				o.deployGood(1)
				o.deployGood(2)
				c.updateWeb(test.image, test.replicas)
				for i, want := range test.want {
					if i == 0 && test.failDeploy {
						o.deployBad(3, "web", true)
					} else {
						c.changeStack("/rollback", struct{}{})
					}
					c.equal(fmt.Sprint("web after rollback ", i+1), c.serving(), want)
				}
			})
		})
	}
}

func TestRevisionThatWasRepairedByHandIsNoTarget(t *testing.T) {
	run(t, func(c *cluster) {
		o := &operator{cluster: c}
		o.deployGood(1)
		o.check(1)
		o.deployBad(2, "web", false)
		c.updateWeb("web:hotfix", 1)
		o.deployBad(3, "web", true)
		c.equal("web", c.serving(), "web:hotfix")
		c.equal("phase", string(c.changeStack("/rollback", struct{}{})), string(stackspec.RolledBack))
		c.equal("web", c.serving(), "web:1")
	})
}

func TestFailedUpgradeKeepsItsMessage(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.fails("", c.deploy(chart("broken"), func(d *appspec.Deploy) { d.Description = "new checkout" }))
		c.contains(c.store.View().Release("shop").History[1].Description, "Failed: ", "(new checkout)")
	})
}

func TestFailedDeployAfterAChangedServiceWasStopped(t *testing.T) {
	for image, want := range map[string]string{"web:hotfix": "web:hotfix", "broken": "web:1"} {
		run(t, func(c *cluster) {
			o := &operator{cluster: c}
			o.deployGood(1)
			c.updateWeb(image, 1)
			c.updateWeb(image, 0)
			o.deployBad(2, "web", true)
			c.equal("web", c.serving(), want)
		})
	}
}
