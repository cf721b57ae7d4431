package release_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const routeSettings = "/shoal/v1/route-settings"

func (c *cluster) settingsWith(change func(*ingress.Settings)) ingress.StoredSettings {
	stored := get[ingress.StoredSettings](c, routeSettings)
	change(&stored.Settings)
	return stored
}

// shared reads "NAME OPTIONS".
func (c *cluster) shared(definitions ...string) (list []ingress.SharedOptions) {
	for _, text := range definitions {
		name, options, _ := strings.Cut(text, " ")
		s, err := ingress.ParseShared(name, options)
		c.ok(err)
		list = append(list, s)
	}
	return list
}

func (c *cluster) sharing(definitions ...string) ingress.StoredSettings {
	return c.settingsWith(func(s *ingress.Settings) { s.Shared = c.shared(definitions...) })
}

func (c *cluster) webRoutes() string { return fmt.Sprint(c.web().ActiveRoutes) }

func TestSharedOptionsOfTheCluster(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web a.test:80,use=office,basic_auth_user=u:$2y$05$" + strings.Repeat("a", 53))
		c.refused(shopStack, d, "there are no shared options office")
		c.post(routeSettings, c.sharing("office allow=10.0.0.0/8"))
		c.changeStack("", d)
		c.starts()
		c.post(routeSettings, c.sharing("office allow=192.0.2.0/24"))
		c.contains(c.webRoutes(), "allow=192.0.2.0/24")
		c.equal("restarted", c.starts(), "")

		c.refused(routeSettings, c.sharing(), "office are in use by service shop_web")
		c.refused(routeSettings, c.sharing("office client_ca=missing"), "secret missing does not exist")
		c.refused(routeSettings, c.sharing("office forward_auth=missing"), "service missing of forward_auth does not exist")
		c.refused(routeSettings, c.sharing("office basic_auth_user=v:$2y$05$"+strings.Repeat("a", 53)), "shop_web cannot use the new shared options")
	})
}

func TestSharedOptionsOfAStackAreRolledBack(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.post(routeSettings, c.sharing("office allow=0.0.0.0/0"))
		d := c.routed("web a.test:80,use=office")
		for _, path := range []string{shopStack, shopWeb} {
			for _, subnet := range []string{"10.0.0.0/8", "192.0.2.0/24"} {
				d.Spec.Services[0].RouteOptions = c.shared("office allow=" + subnet)
				c.changeStack("", d)
				c.equal("routes", c.webRoutes(), "[host=a.test,port=80,allow="+subnet+",use=office]")
			}
			c.post(path+"/rollback", nil)
			c.contains(c.webRoutes(), "allow=10.0.0.0/8")
		}
		c.post(routeSettings, c.sharing()) // the stack's hide them
	})
}

func TestForwardAuthNeedsItsService(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		const web = "web a.test:80,forward_auth=shop_sso:4180"
		c.refused(shopStack, c.routed(web), "service shop_sso of forward_auth does not exist")
		authPorts := func() string { return fmt.Sprint(c.store.View().ServiceByName("shop_sso").AuthPorts) }
		c.changeStack("", c.routed(web, "sso login.test:81"))
		c.equal("ports without a route", authPorts(), "[4180]")
		c.changeStack("", c.routed(web, "sso login.test:4180"))
		c.equal("ports without a route", authPorts(), "[]")
		c.refused(shopStack, c.routed(web), "does not exist")

		stopped := c.routed(web, "sso login.test:4180")
		stopped.Spec.Services[1].Mode = swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64)}}
		c.changeStack("", stopped)
		c.contains(fmt.Sprint(c.routeStatus().Routes[0].Problems), "service shop_sso of forward_auth has no ready task")

		c.ok(c.request(http.MethodDelete, "/services/shop_sso", nil, nil))
		c.updateWeb("web:1", 2)
		c.contains(c.webRoutes(), "forward_auth=shop_sso")
		c.contains(fmt.Sprint(c.routeStatus().Problems()), "service shop_sso of forward_auth does not exist")
	})
}

func TestTokenReachesNoOtherStackThroughOptions(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("sso login.test:80"))
		c.post(routeSettings, c.sharing("sso forward_auth=shop_sso"))
		rights := &access.Rights{Role: access.Deployer, Stacks: []string{"blog"}, Grants: []access.Grant{"host:blog.test"}}
		for options, want := range map[string]string{
			"use=sso":               "<nil>",
			"forward_auth=blog_sso": "<nil>",
			"forward_auth=SHOP_sso": "forward_auth is out of scope",
			"forward_auth=shop_new": "forward_auth is out of scope",
			"use=own,use=unknown":   "requires the grant secret:shop_ca",
			"error_pages=shop_page": "requires the grant config:shop_page",
		} {
			s := &state.Service{RouteOptions: c.shared("own client_ca=shop_ca")}
			s.ID = "new"
			s.Spec.Name = "blog_web"
			s.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:1"}
			s.Spec.Labels = map[string]string{stackspec.Label: "blog", ingress.Label: "blog.test:80," + options}
			c.contains(fmt.Sprint(rbac.Admit(c.store.View(), rights, []state.Change{state.Put(s)})), want)
		}
	})
}

func TestMaintenanceSurvivesDeploys(t *testing.T) {
	const path = "/shoal/v1/routes/A.test/maintenance"
	runWithMesh(t, func(c *cluster) {
		c.refused(path, ingress.Maintenance{}, "no route has the host a.test")
		c.changeStack("", c.routed("web a.test:80"))
		changes, err := control.PlanHostMaintenance(c.store.View(), "a.test", &ingress.Maintenance{})
		c.ok(err)
		for stack, want := range map[string]string{"shop": "<nil>", "blog": "requires a credential for all stacks"} {
			rights := &access.Rights{Role: access.Deployer, Stacks: []string{stack}, Grants: []access.Grant{"host:a.test"}}
			c.contains(fmt.Sprint(rbac.Admit(c.store.View(), rights, changes)), want)
		}
		c.post(path, ingress.Maintenance{})
		c.changeStack("", c.routed("renamed a.test:80"))
		c.equal("after a deploy", fmt.Sprint(c.routeStatus().Routes[0].Maintenance), "true")
		c.ok(c.request(http.MethodDelete, path, nil, nil))
		c.equal("after its end", fmt.Sprint(c.routeStatus().Routes[0].Maintenance), "false")
	})
}

func TestErrorPageKeepsItsConfig(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web a.test:80,error_pages=shop_page")
		c.refused(shopStack, d, "config shop_page does not exist")
		page := swarm.Annotations{Name: "shop_page", Labels: map[string]string{stackspec.Label: "shop"}}
		d.Spec.Configs = []swarm.ConfigSpec{{Annotations: page, Data: []byte("<p>")}}
		c.changeStack("", d)
		_, err := control.PlanValueRemoval(query.ConfigValue, c.store.View(), "shop_page")
		c.contains(fmt.Sprint(err), "is in use")
		_, _, err = control.PlanValueSet(query.ConfigValue, c.store.View(), "shop_page", "new", make([]byte, ingress.MaxPageBytes+1))
		c.contains(fmt.Sprint(err), "too large for an error page")
	})
}

func TestWildcardNeedsADNSProvider(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web")
		d.Spec.Secrets = chart("web:1", password("shop_token", strings.Repeat("a", 40)), password("shop_other", "x")).Spec.Secrets
		c.changeStack("", d)
		d.Spec.Services = c.routed("web *.a.test:80").Spec.Services
		c.refused(shopStack, d, "needs a DNS provider")
		provider := func(secret string) ingress.StoredSettings {
			return c.settingsWith(func(s *ingress.Settings) { s.DNS = ingress.DNSSettings{Provider: ingress.Cloudflare, Secret: secret} })
		}
		c.refused(routeSettings, provider("shop_other"), "only an API token")
		c.post(routeSettings, provider("shop_token"))
		c.changeStack("", d)
		c.refused(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.DNS = ingress.DNSSettings{} }), "needs the DNS provider")
		_, err := control.PlanValueRemoval(query.SecretValue, c.store.View(), "shop_token")
		c.contains(fmt.Sprint(err), "in use by DNS provider cloudflare")
	})
}

func TestRoutesFromTraefikFollowTheSettings(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		d := c.routed("web", "api")
		labels := func(host string) map[string]string {
			return map[string]string{"traefik.http.routers.r.rule": "Host(`" + host + "`)", "traefik.http.services.s.loadbalancer.server.port": "80"}
		}
		d.Spec.Services[0].Labels = labels("a.test")
		d.Spec.Services[1].TaskTemplate.ContainerSpec.Labels = labels("b.test")
		c.changeStack("", d)
		c.equal("routes", c.routes(), "")
		c.refused(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikMode = "basic" }), "full is the only mode")
		c.post(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikLabels = true }))
		c.equal("routes", c.routes()+" "+c.routeStatus().Routes[0].URL, "a.test=shop_web:80 b.test=shop_api:80 https://a.test")

		c.editWeb(func(s *api.ServiceSpec) { s.Labels["traefik.http.routers.r.middlewares"] = "office@file" })
		c.contains(c.webRoutes(), "respond=403")
		c.post(routeSettings, c.sharing("office allow=10.0.0.0/8"))
		c.contains(c.webRoutes(), "port=80,allow=10.0.0.0/8")
	})
}

func TestRouterWithoutAHostIsRefusedInItsStack(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.post(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikLabels = true }))
		labels := func(rule string) map[string]string {
			return map[string]string{"traefik.http.routers.r.rule": rule, "traefik.http.services.s.loadbalancer.server.port": "80"}
		}
		d := c.routed("admin", "web")
		d.Spec.Services[0].Labels = labels("PathPrefix(`/admin`)")
		d.Spec.Services[1].Labels = map[string]string{"traefik.enable": "true"}
		for _, host := range []string{"a.test", "b.test"} {
			d.Spec.Services[1].TaskTemplate.ContainerSpec.Labels = labels("Host(`" + host + "`)")
			c.changeStack("", d)
			c.equal("routes", c.routes(), host+"=shop_web:80 "+host+"=status 403")
		}
		for _, isOn := range []bool{false, true} {
			c.post(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikLabels = isOn }))
		}
		c.equal("routes", c.routes(), "b.test=shop_web:80 b.test=status 403")

		c.editWeb(func(s *api.ServiceSpec) { s.Labels["traefik.http.routers.r.rule"] = "Host(`c.test`)" })
		c.contains(fmt.Sprint(c.routeStatus().Skipped), "the routers in the container's labels are ignored")
	})
}

func TestOrderOfServicesChangesNoRouteFromTraefik(t *testing.T) {
	for _, oneByOne := range []bool{true, false} { // as the docker command and shoal deploy
		runWithMesh(t, func(c *cluster) {
			c.post(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikLabels = true }))
			c.post(routeSettings, c.sharing("of-web compress=true", "of-api compress=true"))
			labels := func(rule, defines, uses string) map[string]string {
				return map[string]string{
					stackspec.Label: "shop", "traefik.http.services.s.loadbalancer.server.port": "80",
					"traefik.http.routers.r.rule": rule, "traefik.http.routers.r.middlewares": uses,
					"traefik.http.middlewares." + defines + ".ipallowlist.sourcerange": "10.0.0.0/8",
				}
			}
			d := c.routed("admin", "api", "web")
			d.Spec.Services[0].Labels = labels("PathPrefix(`/admin`)", "unused", "")
			d.Spec.Services[1].Labels = labels("Host(`a.test`)", "of-api", "of-web@swarm")
			d.Spec.Services[2].Labels = labels("Host(`b.test`)", "of-web", "of-api")
			if oneByOne {
				for _, s := range d.Spec.Services {
					c.post("/services/create", swarm.ServiceSpec{
						Annotations: s.Annotations, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "web:1"}},
					})
				}
			} else {
				c.changeStack("", d)
			}
			c.equal("routes", c.routes(), "a.test=shop_api:80 a.test=status 403 b.test=shop_web:80 b.test=status 403")
			for _, name := range []string{"shop_api", "shop_web"} {
				c.contains(fmt.Sprint(c.store.View().ServiceByName(name).ActiveRoutes), "allow=10.0.0.0/8")
			}

			read := []api.Service{get[api.Service](c, "/services/shop_api"), get[api.Service](c, "/services/shop_web")}
			update := func(s api.Service) string { return fmt.Sprint("/services/", s.ID, "/update?version=", s.Version.Index) }
			for _, s := range read {
				s.Spec.Labels["traefik.http.middlewares.of-"+strings.TrimPrefix(s.Spec.Name, "shop_")+".ipallowlist.sourcerange"] = "192.0.2.0/24"
				c.post(update(s), s.Spec)
			}
			c.contains(c.webRoutes(), "allow=192.0.2.0/24")
			c.refused(update(read[0]), read[0].Spec, "out of sequence")

			c.post(shopWeb+"/rollback", nil)
			c.contains(fmt.Sprint(c.store.View().ServiceByName("shop_api").ActiveRoutes), "allow=10.0.0.0/8")
			c.ok(c.request(http.MethodDelete, "/services/shop_api", nil, nil))
			c.equal("without the middleware", c.routes(), "b.test=status 403")
			c.contains(fmt.Sprint(c.routeStatus().Skipped), "no service of the stack defines it")
			c.contains(fmt.Sprint(get[api.Why](c, "/shoal/v1/why/b.test").Evidence), "no service of the stack defines it")
		})
	}
}

func TestMaintenanceWithoutRoutesIsListed(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web a.test:80"))
		c.post("/shoal/v1/routes/a.test/maintenance", ingress.Maintenance{})
		c.changeStack("", c.routed("web b.test:80"))
		c.contains(fmt.Sprint(c.routeStatus().Problems()), `"shoal route maintenance off a.test"`)
	})
}
