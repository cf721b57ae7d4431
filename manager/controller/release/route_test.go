package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// routed returns a stack with a service for each "NAME ROUTE". The route may be empty.
func (c *cluster) routed(services ...string) stackspec.Deploy {
	d := stackspec.Deploy{Spec: chart("web:1").Spec, Prune: true}
	d.Spec.Services = nil
	for _, text := range services {
		s := chart("web:1").Spec.Services[0]
		name, route, _ := strings.Cut(text, " ")
		s.Name, s.DependsOn = "shop_"+name, nil
		if route != "" {
			r, err := ingress.Parse(route)
			c.ok(err)
			s.Routes = []ingress.Route{r}
		}
		d.Spec.Services = append(d.Spec.Services, s)
	}
	return d
}

func (c *cluster) routes() (list string) {
	for _, r := range query.Routes(c.store.View(), nil, time.Now()) {
		list += " " + r.Host + "=" + r.Target()
	}
	return strings.TrimSpace(list)
}

func runWithMesh(t *testing.T, test func(*cluster)) {
	run(t, func(c *cluster) {
		c.upgradeNodes()
		if c.store.View().Ingress() == nil {
			mesh, err := allocator.FirstIngress(c.store.View().Cluster())
			c.ok(err)
			c.store.Put(mesh)
		}
		test(c)
	})
}

func TestRoutesFollowDeploys(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web", "api"))
		c.starts()
		c.changeStack("", c.routed("web a.test:80", "api b.test:81"))
		v := c.store.View()
		c.equal("tasks on the mesh", fmt.Sprint(len(slices.Collect(v.TasksOfNetwork(v.Ingress().ID)))), "2")
		c.changeStack("", c.routed("web b.test:80", "api a.test:81"))
		c.equal("exchanged", c.routes(), "a.test=shop_api:81 b.test=shop_web:80")
		c.equal("restarted", c.starts(), "")
		c.changeStack("", c.routed("site b.test:80"))
		c.equal("renamed", c.routes(), "b.test=shop_site:80")
		c.changeStack("/rollback", nil)
		c.equal("rolled back", c.routes(), "a.test=shop_api:81 b.test=shop_web:80")
		c.refused(shopStack, c.routed("web a.test:80", "api a.test:81"), "service shop_api has it already")
		c.changeStack("", c.routed("web a.test:80,optional", "api a.test:81"))
		c.equal("optional", c.routes(), "a.test=shop_api:81")
		var status ingress.Status
		c.ok(c.request(http.MethodGet, "/shoal/v1/routes", nil, &status))
		c.contains(fmt.Sprint(status.Skipped), "service shop_web: route a.test is skipped")
		c.changeStack("", c.routed("web a.test:80,optional"))
		c.equal("no longer skipped", c.routes(), "a.test=shop_web:80")
		d := c.routed("web a.test/admin:80,basic_auth=missing,optional")
		d.Spec.Services[0].Routes = append(d.Spec.Services[0].Routes, ingress.Route{Host: "a.test", Port: 80, Optional: true})
		c.changeStack("", d)
		c.equal("without the password for /admin", c.routes(), "a.test=shop_web:80 a.test=status 403")
	})
}

func TestRoutesKeepTheirSecretsAndPorts(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web a.test:80,basic_auth=shop_users")
		c.refused(shopStack, d, "secret shop_users does not exist")
		d.Spec.Secrets = chart("web:1", password("shop_users", "u:$2y$05$"+strings.Repeat("a", 53))).Spec.Secrets
		c.changeStack("", d)
		d.Spec.Secrets[0].Data = []byte("u:plain")
		c.refused(shopStack, d, "line 1 is not USER:HASH")
		_, _, err := control.PlanValueSet(query.SecretValue, c.store.View(), "shop_users", "new", []byte("u:plain"))
		c.contains(fmt.Sprint(err), "cannot use the new value")
		_, err = control.PlanValueRemoval(query.SecretValue, c.store.View(), "shop_users")
		c.contains(fmt.Sprint(err), "is in use")

		publisher := connectedService()
		publisher.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{PublishedPort: 443, TargetPort: 443}}}
		c.refused("/services/create", publisher, "port 443 is in use by the ingress proxy")
	})
}

func TestHostsAreScopedByRole(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web shop.test:80", "api *.shop.test:80,tls=off"))
		rights := &access.Rights{Role: access.Deployer, Stacks: []string{"blog"}, Grants: []access.Grant{"host:*.test"}}
		for route, want := range map[string]string{
			"blog.test:80":                     "<nil>",
			"blog.example:80":                  "requires the grant host:blog.example",
			"shop.test/blog:80":                "belongs to another stack",
			"www.shop.test:80":                 "belongs to another stack",
			"*:80,tls=off":                     "only an admin",
			"blog.test:80,tls_secret=shop_key": "requires the grant secret:shop_key",
		} {
			s := &state.Service{}
			s.ID, s.Spec.Name, s.Spec.TaskTemplate.ContainerSpec = "new", "blog_web", &swarm.ContainerSpec{Image: "web:1"}
			s.Spec.Labels = map[string]string{stackspec.Label: "blog", ingress.Label: route}
			c.contains(fmt.Sprint(rbac.Admit(c.store.View(), rights, []state.Change{state.Put(s)})), want)

			setting, err := ingress.Parse(route)
			c.ok(err)
			s.Routes, s.Spec.Labels[ingress.Label] = []ingress.Route{setting}, "invalid"
			c.contains(fmt.Sprint(rbac.Admit(c.store.View(), rights, []state.Change{state.Put(s)})), want)
		}
	})
}

func TestFailedDeployRestoresTheRoute(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web a.test:80"))
		d := c.routed("web a.test:81")
		d.Atomic, d.Spec.Services[0].TaskTemplate.ContainerSpec.Image = true, "broken"
		d.Spec.Services[0].UpdateConfig = &swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionRollback, Order: swarm.UpdateOrderStartFirst}
		phase := c.changeStack("", d)
		c.equal(c.store.View().Stack("shop").Message, string(phase), string(stackspec.RolledBack))
		c.equal("routes", c.routes(), "a.test=shop_web:80")
	})
}

func TestRollbackRestoresTheSecretOfARoute(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web a.test:80,basic_auth=shop_users")
		for _, user := range []string{"first", "second"} {
			d.Spec.Secrets = chart("web:1", password("shop_users", user+":$2y$05$"+strings.Repeat("a", 53))).Spec.Secrets
			c.changeStack("", d)
		}
		c.changeStack("/rollback", nil)
		c.contains(string(c.store.View().SecretByName("shop_users").Spec.Data), "first:")
	})
}

func TestRollbackToAHostThatWasTakenIsRefused(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web a.test:80"))
		c.changeStack("", c.routed("web b.test:80"))
		other := connectedService()
		other.Routes = []ingress.Route{{Host: "a.test", Port: 80}}
		c.ok(c.request(http.MethodPost, "/services/create", other, nil))
		c.refused(shopStack+"/rollback", nil, "service db has it already")
	})
}

func TestRoutesOfAnAutoscaledServiceChange(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web a.test:80")
		d.Spec.Services[0].Labels = map[string]string{autoscale.Label: "rps=50,max=3"}
		c.changeStack("", d)
		c.editWeb(func(s *api.ServiceSpec) { s.Routes[0].Host = "b.test" })
		c.equal("routes", c.routes(), "b.test=shop_web:80")
	})
}
