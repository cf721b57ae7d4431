package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/netpolicy"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/manager/plan/explain"
)

func (c *cluster) upgradeNodes() {
	for n := range c.store.View().Nodes() {
		next := *n
		next.Capabilities = append(assignment.Capabilities(), n.Capabilities...)
		c.store.Put(&next)
	}
}

func TestPolicyWithUnknownServiceWarns(t *testing.T) {
	run(t, func(c *cluster) {
		c.changeStack("", stackspec.Deploy{Spec: chart("web:1").Spec})
		spec := connectedService()
		rules := []netpolicy.Rule{{Service: "db"}, {Service: "shop_web"}, {Service: "shop_wbe"}}
		spec.NetworkPolicy = &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true, Allow: rules}}
		var created swarm.ServiceCreateResponse
		c.ok(c.request(http.MethodPost, "/services/create", spec, &created))
		c.equal("warnings", fmt.Sprint(created.Warnings), "[the network policy names the service shop_wbe, which 'shoal service ls' does not list]")

		for _, name := range []string{"shop_web", "web.shop", "web.shop.svc.cluster.local"} {
			why, err := explain.Connection(c.store.View(), "db", name+":80")
			c.ok(err)
			c.equal(name, why.Name+" "+why.State, "from db to shop_web on 80/tcp allowed")
		}
	})
}

func connectedService() (spec api.ServiceSpec) {
	spec.Name, spec.TaskTemplate.ContainerSpec = "db", &swarm.ContainerSpec{Image: "db:1"}
	spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "shop_default"}}
	return spec
}

func TestReinstallWhileAnotherServiceIsConnected(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1", hook("migrate", "job", 0, appspec.PreInstall))
		c.succeeds("", c.deploy(content))
		c.ok(c.request(http.MethodPost, "/services/create", connectedService(), nil))
		network := c.store.View().NetworkByName("shop_default").ID
		c.succeeds("/uninstall", appspec.Uninstall{})
		c.succeeds("", c.deploy(content))
		c.equal("network", c.store.View().NetworkByName("shop_default").ID, network)
		c.succeeds("/uninstall", appspec.Uninstall{})
		c.ok(c.request(http.MethodDelete, "/services/db", nil, nil))
		c.wait(time.Minute)
		if c.store.View().HasStack("shop") {
			t.Error("the network has outlived the connected service")
		}
	})
}
