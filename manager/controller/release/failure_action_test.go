package release_test

import (
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/stackspec"
)

func scaleToTwo(s *api.ServiceSpec) { s.Mode.Replicated.Replicas = new(uint64(2)) }

func TestOnlyAChosenPauseLeavesABadVersionInPlace(t *testing.T) {
	const order = swarm.UpdateOrderStopFirst
	unchosen := policy(swarm.UpdateConfig{Parallelism: 1})
	for name, test := range map[string]struct {
		before func(*cluster)
		pauses bool
	}{
		"default":             {before: func(*cluster) {}},
		"after scaling":       {before: func(c *cluster) { c.editWeb(scaleToTwo) }},
		"after a rollback":    {before: func(c *cluster) { c.changeStack("", c.webStack("broken", unchosen)) }},
		"written in the file": {before: func(c *cluster) { c.changeStack("", c.webStack("web:1", pausing(order))) }, pauses: true},
		"removed from the file": {before: func(c *cluster) {
			c.changeStack("", c.webStack("web:1", pausing(order)))
			c.changeStack("", c.webStack("web:1", unchosen))
		}},
		"given as a flag": {before: func(c *cluster) { c.editWeb(pausing(order)) }, pauses: true},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.setProgram("web:2", always(http.StatusInternalServerError))
				c.changeStack("", c.webStack("web:1", unchosen))
				test.before(c)
				c.updateImage("web:2")
				want := swarm.UpdateStateRollbackCompleted
				if test.pauses {
					want = swarm.UpdateStatePaused
				}
				c.equal("update", string(c.web().UpdateStatus.State), string(want))
				c.wait(90 * time.Second)
				c.equal("is down", strconv.FormatBool(c.problem(notify.ServiceDown).ID != ""), strconv.FormatBool(test.pauses))
			})
		})
	}
}

func TestACrashAfterScalingRestoresTheOldVersion(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.changeStack("", c.webStack("web:1", policy(swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionRollback})))
		c.setProgram("broken", changing(always(http.StatusServiceUnavailable), time.Minute, always(http.StatusOK)))
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "broken" })
		c.editWeb(scaleToTwo)
		c.wait(5 * time.Minute)
		c.equal("image", c.webImage(), "web:1")
		c.equal("replicas", strconv.Itoa(c.web().Replicas()), "2")
	})
}

func TestAServiceWithoutRoutesIsRolledBackToo(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, c.routed("web"))
		for _, image := range []string{"unready", "broken"} {
			c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = image })
		}
		c.wait(time.Minute)
		c.equal("image", c.serving(), "web:1")
	})
}

func TestTheAdviceForATranslatedRouteWorks(t *testing.T) {
	translated := func(s *api.ServiceSpec) {
		s.Routes = []ingress.Route{{Host: "a.test", Port: 80, TLS: ingress.TLSOff, Optional: true}}
	}
	runWithSite(t, func(c *cluster) {
		c.setProgram("web:2", always(http.StatusServiceUnavailable))
		c.setRate("/", 10)
		c.changeStack("", c.webStack("web:1", translated, readinessProbe))
		maintenance := c.webStack("web:2", translated, readinessProbe)
		c.changeStack("", maintenance)
		c.contains(c.verdict().Message, "--atomic=false", `"shoal service resume shop_web"`)
		maintenance.Atomic = false
		c.changeStack("", maintenance)
		c.runFix("shoal service resume shop_web")
		c.stackIs(stackspec.Deployed, "")
		c.equal("image", c.webImage(), "web:2")
	})
}
