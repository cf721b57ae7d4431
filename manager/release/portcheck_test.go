package release_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
)

func TestUpdateThatDoesNotListen(t *testing.T) {
	for name, test := range map[string]struct {
		policy *swarm.UpdateConfig
		want   swarm.UpdateState
	}{
		"without a policy": {want: swarm.UpdateStateRollbackCompleted},
		"told to pause":    {policy: &swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionPause}, want: swarm.UpdateStatePaused},
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				deployStack(c, "web:1")
				c.editWeb(func(s *api.ServiceSpec) {
					s.TaskTemplate.ContainerSpec.Image = "unlistening"
					s.UpdateConfig = test.policy
				})
				c.wait(time.Minute)
				c.equal("update", string(c.web().UpdateStatus.State), string(test.want))
				c.contains(fmt.Sprint(get[api.Why](c, "/shoal/v1/why/shop_web")), portResult)
			})
		})
	}
}

func TestDeployThatIsNotAtomicKeepsATaskThatDoesNotListen(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		deployStack(c, "web:1")
		d := c.routed("web")
		d.Spec.Services[0].TaskTemplate.ContainerSpec.Image = "unlistening"
		c.post(shopStack, d)
		c.wait(time.Minute)
		c.stackIs(stackspec.Failed, portResult)
		c.equal("image", c.web().Spec.TaskTemplate.ContainerSpec.Image, "unlistening")
	})
}
