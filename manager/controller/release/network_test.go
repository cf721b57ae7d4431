package release_test

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/manager/task/allocator"
)

// withNetwork puts the web service on one more network.
func withNetwork(name string) part {
	return func(c *appspec.Content) {
		c.Spec.Networks = append(c.Spec.Networks, network.CreateRequest{Name: name})
		web := &c.Spec.Services[0].TaskTemplate
		web.Networks = append(web.Networks, swarm.NetworkAttachmentConfig{Target: name})
	}
}

// unusedNetwork adds a network without services, whose settings may therefore change.
func unusedNetwork(name string, internal bool) part {
	return func(c *appspec.Content) {
		c.Spec.Networks = append(c.Spec.Networks, network.CreateRequest{Name: name, Internal: internal})
	}
}

func TestNetworksThatControllersCreateAvoidTheHosts(t *testing.T) {
	const extra = "shop_extra"
	deployStack := func(c *cluster, content appspec.Content) {
		c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/shop", stackspec.Deploy{Spec: content.Spec, Prune: true, Atomic: true}, nil))
		c.wait(5 * time.Minute)
	}
	// Each scenario calls addLAN just before the request that creates the network again.
	for name, scenario := range map[string]func(c *cluster, addLAN func()){
		"upgrade": func(c *cluster, addLAN func()) {
			c.succeeds("", c.deploy(chart("web:1", unusedNetwork(extra, false))))
			addLAN()
			c.succeeds("", c.deploy(chart("web:1", unusedNetwork(extra, true))))
		},
		"rollback": func(c *cluster, addLAN func()) {
			c.succeeds("", c.deploy(chart("web:1", withNetwork(extra))))
			c.succeeds("", c.deploy(chart("web:1")))
			addLAN()
			c.succeeds("/rollback", appspec.Rollback{To: 1})
		},
		"hook": func(c *cluster, addLAN func()) {
			c.succeeds("", c.deploy(chart("web:1", unusedNetwork(extra, false), hook("check", "check:1", 0, appspec.OnTest))))
			c.ok(c.request(http.MethodDelete, "/networks/"+extra, nil, nil))
			addLAN()
			c.succeeds("/test", appspec.Test{})
		},
		"automatic rollback of a stack": func(c *cluster, addLAN func()) {
			deployStack(c, chart("web:1", unusedNetwork(extra, false)))
			c.ok(c.request(http.MethodDelete, "/networks/"+extra, nil, nil))
			addLAN()
			deployStack(c, chart("broken"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				lan := netip.MustParsePrefix("10.0.0.0/21")
				scenario(c, func() { c.hostNetworks = []allocator.HostNetwork{{Node: "h1", Prefix: lan}} })
				n := c.store.View().NetworkByName(extra)
				if n == nil {
					t.Fatal("the network was not created")
				}
				c.equal("subnet", n.Pools[0].Subnet.String(), "10.0.8.0/24")
			})
		})
	}
}
