package release_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/netpolicy"
	"shoal/api/stackspec"
	"shoal/core/converge"
)

func TestUpdateThatDoesNotListen(t *testing.T) {
	for name, test := range map[string]struct {
		policy *swarm.UpdateConfig
		want   swarm.UpdateState
	}{
		"without a policy":    {want: swarm.UpdateStateRollbackCompleted},
		"with other settings": {policy: &swarm.UpdateConfig{Delay: time.Second}, want: swarm.UpdateStateRollbackCompleted},
		"told to continue":    {policy: &swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionContinue}, want: swarm.UpdateStateUpdating},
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

func TestPausedUpdateRecordsItsFailedTask(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		deployStack(c, "web:1")
		c.updateImage("broken", pausing(""))
		s := c.store.View().ServiceByName("shop_web")
		c.equal("update", string(s.UpdateStatus.State), string(swarm.UpdateStatePaused))
		c.equal("recorded", strconv.FormatBool(s.UpdateFailedTask != ""), "true")
		c.contains(s.UpdateStatus.Message, s.UpdateFailedTask)
	})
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

func TestNewPortOfARouteNeedsAConfirmation(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web a.test:80"))
		c.locked(func() { c.slowChecks = true })
		c.changeStack("", c.routed("web b.test:80"))

		c.post(shopStack, c.routed("web b.test:81"))
		c.wait(time.Minute)
		c.stackIs(stackspec.Deploying, "")
		task := converge.ExtendedTaskOf(get[[]api.Task](c, "/tasks")[0])
		c.equal("clients see a closed port", strconv.FormatBool(task.Reason.Port()), "true")

		c.locked(func() { c.slowChecks = false })
		c.wait(time.Minute)
		c.stackIs(stackspec.Deployed, "")
	})
}

func TestPolicyThatBlocksARouteWarns(t *testing.T) {
	for name, test := range map[string]struct {
		published uint32
		rule      netpolicy.Rule
		warns     bool
	}{
		"port is published":         {8080, netpolicy.Rule{Service: "shop_db"}, true},
		"rule for another port":     {8080, netpolicy.Rule{Ports: []netpolicy.Port{{Protocol: "tcp", First: 81, Last: 81}}}, true},
		"rule for the port":         {8080, netpolicy.Rule{Ports: []netpolicy.Port{{Protocol: "tcp", First: 8080, Last: 8080}}}, false},
		"another port is published": {81, netpolicy.Rule{Service: "shop_db"}, false},
	} {
		runWithMesh(t, func(c *cluster) {
			d := c.routed("web a.test:8080,tls=off")
			d.Plan = true
			s := &d.Spec.Services[0]
			s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: test.published, PublishedPort: 9000}}}
			s.NetworkPolicy = &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true, Allow: []netpolicy.Rule{test.rule}}}
			var plan stackspec.Plan
			c.ok(c.request(http.MethodPost, shopStack, d, &plan))
			warns := strings.Contains(fmt.Sprint(plan.Warnings), "blocks the route a.test")
			c.equal(name, strconv.FormatBool(warns), strconv.FormatBool(test.warns))
		})
	}
}
