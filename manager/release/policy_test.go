package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/api/assignment"
	"shoal/api/netpolicy"
	"shoal/api/stackspec"
)

func (c *cluster) upgradeNodes() {
	for n := range c.store.View().Nodes() {
		next := *n
		next.Capabilities = append(assignment.Capabilities(), n.Capabilities...)
		c.store.Put(&next)
	}
}

func TestNetworkPolicyOnOlderNodes(t *testing.T) {
	run(t, func(c *cluster) {
		c.finalize()
		c.changeStack("", stackspec.Deploy{Spec: chart("web:1").Spec})
		spec := chart("web:2").Spec
		spec.Services[0].NetworkPolicy = &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true}}
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, stackspec.Deploy{Spec: spec, Plan: true}, &plan))
		c.contains(fmt.Sprint(plan.Warnings), "shop_web gets a network policy", "is not enforced for its tasks on")
		c.starts()
		c.ok(c.request(http.MethodPost, shopStack, stackspec.Deploy{Spec: spec}, nil))
		c.wait(time.Minute)
		c.equal("started on older nodes", c.starts(), "")
		c.upgradeNodes()
		c.wait(time.Minute)
		c.equal("web", c.serving(), "web:2")
	})
}
