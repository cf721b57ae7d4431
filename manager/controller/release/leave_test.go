package release_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
)

// routedFiles returns a deploy whose only service has the route a.test.
func routedFiles(name, image string) stackspec.Deploy {
	d := fromFiles(image, inFile("one"), name)
	d.Spec.Services[0].Routes = []ingress.Route{{Host: "a.test", Port: 80, TLS: ingress.TLSOff}}
	return d
}

// roles names the services, and marks those that are leaving with a minus.
func (c *cluster) roles() string {
	names := strings.Fields(c.serviceNames())
	for i, name := range names {
		if c.store.View().ServiceByName("shop_" + name).Leaving {
			names[i] = "-" + name
		}
	}
	return strings.Join(names, " ")
}

func TestARenamedServiceKeepsItsRouteUntilTheDeployConverges(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, routedFiles("web", "web:1"))
		c.starts()
		c.deploys(stackspec.RolledBack, routedFiles("site", "broken"))
		c.equal("after a failure", c.roles(), "web")
		if started := c.starts(); strings.Contains(started, "web=") {
			c.t.Fatalf("web was restarted: %s", started)
		}

		c.post(shopStack, routedFiles("site", "unready"))
		c.equal("during a rename", c.roles(), "site -web")
		c.post(shopStack, routedFiles("store", "unready"))
		c.equal("during a second one", c.roles(), "store -web")
		c.post(shopStack, routedFiles("web", "web:1"))
		c.equal("with the first files", c.roles(), "web")

		c.deploys(stackspec.Deployed, routedFiles("site", "web:1"))
		c.equal("after the rename", c.roles()+" "+c.routes(), "site a.test=shop_site:80")
	})
}

func TestADeployThatKeepsServicesCompletesARemoval(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, fromFiles("web:1", inFile("one"), "admin", "web"))
		c.post(shopStack, fromFiles("unready", inFile("one"), "web"))
		c.locked(func() { c.failing = []string{"web:1"} }) // only admin has it now
		set := fromFiles("web:2", inFile("two"), "web")
		set.KeepServices = true
		c.deploys(stackspec.Deployed, set)
		c.equal("services", c.roles(), "web")
	})
}

func TestOnlyWhatBlocksASuccessorStopsFirst(t *testing.T) {
	type change = func(stackspec.Service) stackspec.Service
	publishing := func(port uint32) change {
		return func(s stackspec.Service) stackspec.Service {
			s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{PublishedPort: port, TargetPort: 80}}}
			return s
		}
	}
	writing := func(volume string) change {
		return func(s stackspec.Service) stackspec.Service { return mounting(s, volume) }
	}
	for name, tc := range map[string]struct {
		old, next change
		want      string
	}{
		"the same port":    {publishing(8080), publishing(8080), "next"},
		"another port":     {publishing(8080), publishing(8081), "next -old"},
		"the proxy's port": {publishing(80), publishing(8081), "next"},
		"the same volume":  {writing("shop_data"), writing("shop_data"), "next"},
		"another volume":   {writing("shop_data"), writing("shop_other"), "next -old"},
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				old := fromFiles("old:1", inFile("one"), "old")
				old.Spec.Services[0] = tc.old(old.Spec.Services[0])
				c.deploys(stackspec.Deployed, old)
				next := fromFiles("next:1", inFile("one"), "next")
				next.Spec.Services[0] = tc.next(next.Spec.Services[0])
				c.ok(c.request(http.MethodPost, shopStack, next, nil))
				c.equal("at first", c.roles(), tc.want)
				c.wait(time.Minute)
				c.equal("in the end", c.roles(), "next")
			})
		})
	}
}
