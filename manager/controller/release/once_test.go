package release_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/core/converge"
)

func TestOnlyANewServiceWithoutARouteRunsOnce(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.webStack("web:1")
		fromDocker := service("yqueue", "queue:1")
		fromDocker.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionAny}
		d.Spec.Services = append(d.Spec.Services, service("worker", "worker:1"), fromDocker)
		c.changeStack("", d)
		d.Spec.Services[2].TaskTemplate.RestartPolicy = nil
		c.runFix("shoal service rm shop_web")

		d.Spec.Services = append(d.Spec.Services, service("zseed", "seed:1"))
		d.RunOnce = []string{"shop_web", "shop_worker", "shop_yqueue", "shop_zseed"}
		c.equal("deploy", string(c.changeStack("", d)), string(stackspec.Deployed))
		c.wait(5 * time.Minute)
		for name, want := range map[string]string{"shop_web": "false", "shop_worker": "false", "shop_yqueue": "false", "shop_zseed": "true"} {
			c.equal(name+" runs once", fmt.Sprint(converge.RunsOnce(&c.store.View().ServiceByName(name).Spec)), want)
		}
		c.equal("a run within the deploy", c.problem(notify.ServiceExited).Summary, "")

		revision := c.store.View().Stack("shop").Revision
		c.changeStack("", d)
		c.equal("revision after the same deploy", fmt.Sprint(c.store.View().Stack("shop").Revision), fmt.Sprint(revision))
	})
}
