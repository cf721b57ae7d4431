package release_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
)

// rollbackPath is a way in which the second version of shop_web is rolled back.
type rollbackPath struct {
	image           string // of the second version
	strategy        string
	failureAction   string
	atomic, release bool
	request         string // empty for an automatic rollback
	refusable       bool
}

func rollbackPaths() map[string]rollbackPath {
	return map[string]rollbackPath{
		"service":                     {image: "v2", request: shopWeb + "/rollback", refusable: true},
		"service to a revision":       {image: "v2", request: shopWeb + "/rollback?to=1", refusable: true},
		"stack":                       {image: "v2", request: shopStack + "/rollback", refusable: true},
		"release":                     {image: "v2", release: true, request: shop + "/rollback", refusable: true},
		"automatic service":           {image: "broken", failureAction: "rollback"},
		"automatic stack":             {image: "broken", atomic: true},
		"automatic service and stack": {image: "broken", failureAction: "rollback", atomic: true},
		"automatic release":           {image: "broken", atomic: true, release: true},
		"failed canary":               {image: "broken", strategy: "50%,manual"},
		"failed canary and stack":     {image: "broken", strategy: "50%,manual", atomic: true},
		"closed port in a stack":      {image: "unlistening", atomic: true},
		"closed port in a release":    {image: "unlistening", atomic: true, release: true},
		"closed port in a canary":     {image: "unlistening", strategy: "50%,manual"},
		"aborted canary":              {image: "v2", strategy: "50%,manual", request: shopWeb + "/abort"},
		"aborted blue-green":          {image: "v2", strategy: "manual", request: shopStack + "/abort"},
		"retained blue-green":         {image: "v2", strategy: "auto", request: shopWeb + "/rollback", refusable: true},
	}
}

// send starts the deploy of a version.
func (p rollbackPath) send(c *cluster, image string, edit func(*stackspec.Spec)) {
	c.t.Helper()
	content := chart(image)
	content.Spec.Services = []stackspec.Service{service("web", image)}
	s := &content.Spec.Services[0]
	s.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, FailureAction: p.failureAction, Order: swarm.UpdateOrderStartFirst}
	if p.strategy != "" {
		s.Strategy = c.gradual(p.strategy, image).Spec.Services[0].Strategy
		s.UpdateConfig = nil
	}
	edit(&content.Spec)
	if p.release {
		c.start("", c.deploy(content, func(d *appspec.Deploy) { d.Atomic = p.atomic }))
	} else {
		c.ok(c.request(http.MethodPost, shopStack, stackspec.Deploy{Spec: content.Spec, Atomic: p.atomic}, nil))
	}
	c.wait(time.Millisecond)
}

// rollBack waits for the rollback, and returns what the user is told about it.
func (p rollbackPath) rollBack(c *cluster) string {
	c.t.Helper()
	var response any
	if p.request != "" {
		c.wait(time.Minute)
		c.ok(c.request(http.MethodPost, p.request, struct{}{}, &response))
	}
	c.wait(5 * time.Minute)
	c.runs("v1=1")
	switch {
	case p.refusable:
		return fmt.Sprint(response)
	case p.release:
		return c.finish().Error
	case p.atomic, p.request != "":
		return get[stackspec.Stack](c, shopStack).Message
	}
	return get[api.Service](c, "/services/shop_web").UpdateStatus.Message
}

// routeFormats give a service a route for a host, which only a subnet may use.
func routeFormats() map[string]func(s *stackspec.Service, host, subnet string) {
	return map[string]func(*stackspec.Service, string, string){
		"setting": func(s *stackspec.Service, host, subnet string) {
			r, _ := ingress.Parse(host + ":80,allow=" + subnet)
			s.Routes = []ingress.Route{r}
		},
		"label": func(s *stackspec.Service, host, subnet string) {
			s.Labels = map[string]string{"shoal.route": host + ":80,allow=" + subnet}
		},
		"traefik": func(s *stackspec.Service, host, _ string) { // its middlewares are not translated
			s.Labels = map[string]string{
				"traefik.enable":                                     "true",
				"traefik.http.routers.web.rule":                      "Host(`" + host + "`)",
				"traefik.http.services.web.loadbalancer.server.port": "80",
			}
		},
	}
}

// moveRoute deploys the first version at a.test, and starts the second one at b.test.
func (p rollbackPath) moveRoute(c *cluster, format string) {
	root := *c.store.View().Cluster()
	root.Routing.TraefikLabels = true
	c.store.Put(&root)
	route := routeFormats()[format]
	p.send(c, "v1", func(s *stackspec.Spec) { route(&s.Services[0], "a.test", "10.0.0.0/8") })
	c.wait(time.Minute)
	p.send(c, p.image, func(s *stackspec.Spec) { route(&s.Services[0], "b.test", "0.0.0.0/0") })
	for range 100 {
		if c.routes() == "b.test=shop_web:80" {
			return
		}
		c.wait(10 * time.Millisecond)
	}
	c.t.Fatalf("the routes are %s", c.routes())
}

func (c *cluster) routeStatus() ingress.Status { return get[ingress.Status](c, "/shoal/v1/routes") }

func TestEveryRollbackRestoresRoutes(t *testing.T) {
	for name, p := range rollbackPaths() {
		for format := range routeFormats() {
			t.Run(name+"/"+format, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p.moveRoute(c, format)
					c.equal("host of the old tasks", c.web().PreviousRoutes[0].Host, "a.test")
					p.rollBack(c)
					c.equal("routes", c.routes(), "a.test=shop_web:80")
					if format != "traefik" {
						c.equal("allowed", fmt.Sprint(c.routeStatus().Routes[0].Allow), "[10.0.0.0/8]")
					}
				})
			})
		}
	}
}

func TestEveryRollbackReportsATakenRoute(t *testing.T) {
	const taken = "service other has it already"
	for name, p := range rollbackPaths() {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p.moveRoute(c, "setting")
				other := c.routed("other a.test:80").Spec.Services[0]
				other.Name = "other"
				other.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(0))}
				c.ok(c.request(http.MethodPost, "/services/create", other, nil))
				if p.refusable {
					c.wait(time.Minute)
					c.refused(p.request, struct{}{}, taken)
					return
				}
				c.contains(p.rollBack(c), "a.test", taken)
				c.updateWeb("v1", 2)
				c.equal("routes", c.routes(), "a.test=other:80")
				c.contains(fmt.Sprint(c.routeStatus().Skipped), taken)

				c.ok(c.request(http.MethodDelete, "/services/other", nil, nil))
				c.contains(fmt.Sprint(c.routeStatus().Skipped), "shoal service update shop_web")
				c.editWeb(func(*api.ServiceSpec) {})
				c.equal("routes", c.routes(), "a.test=shop_web:80")
			})
		})
	}
}

func TestAutomaticRollbackRestoresLabelsBeforeFinalization(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		p := rollbackPaths()["automatic service"]
		p.moveRoute(c, "label")
		p.rollBack(c)
		c.equal("routes", c.routes(), "a.test=shop_web:80")
	})
}

func TestRollbackUndoesAChangeOfRoutesAlone(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.routed("web"))
		c.starts()
		for _, host := range []string{"a.test", "b.test"} {
			c.editWeb(func(s *api.ServiceSpec) { s.Routes = []ingress.Route{{Host: host, Port: 80}} })
		}
		var history []string
		for _, r := range get[api.Revisions](c, shopWeb+"/revisions").Revisions {
			if r.Routes == nil {
				c.t.Errorf("the routes of revision %d are unknown", r.Number)
			}
			for _, route := range r.Routes {
				history = append(history, route.Host)
			}
		}
		c.equal("history", strings.Join(history, " "), "b.test a.test")
		c.post(shopWeb+"/rollback", nil)
		c.equal("routes", c.routes(), "a.test=shop_web:80")
		c.post(shopWeb+"/rollback?to=1", nil)
		c.equal("routes", c.routes(), "")
		c.equal("restarted", c.starts(), "")
	})
}

func TestAbortRestoresExchangedRoutes(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("manual", "v1", "v1"))
		before := c.routes()
		d := c.gradual("manual", "broken", "v2")
		d.Atomic = false
		s := d.Spec.Services
		s[0].Routes, s[1].Routes = s[1].Routes, s[0].Routes
		c.changeStack("", d)
		c.equal("routes", c.routes(), before)
	})
}

// shipping mounts the shipped paths /src/conf, which has this content, and /src/static, which never changes.
func shipping(conf string) func(*stackspec.Spec) {
	return func(spec *stackspec.Spec) {
		s := &spec.Services[0]
		s.Run = &runspec.Spec{}
		for _, file := range []struct{ name, content string }{{"conf", conf}, {"static", "same"}} {
			secret := swarm.SecretSpec{Name: "shop_" + file.name, Data: []byte(file.content)}
			spec.Secrets = append(spec.Secrets, secret)
			c := s.TaskTemplate.ContainerSpec
			c.Mounts = append(c.Mounts, mount.Mount{Type: mount.TypeBind, Source: "/src/" + file.name, Target: "/" + file.name, ReadOnly: true})
			c.Secrets = append(c.Secrets, &swarm.SecretReference{SecretName: secret.Name, File: &swarm.SecretReferenceFileTarget{Name: file.name}})
			s.Run.Binds = append(s.Run.Binds, runspec.Bind{Target: "/" + file.name, Archive: file.name})
		}
	}
}

// mounted returns, for the tasks that have the traffic, each path on the node or the content of its copy.
func (c *cluster) mounted() string {
	v := c.store.View()
	var list []string
	for t := range v.TasksOfService(c.web().ID) {
		if t.Status.State != taskstate.Running || c.web().RoleOf(t) != rollout.Active {
			continue
		}
		container := v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec
		for i, m := range container.Mounts {
			if strings.HasPrefix(m.Source, stackspec.ShippedSource) {
				m.Source = string(v.Secret(container.Secrets[i].SecretID).Spec.Data)
			}
			list = append(list, m.Source)
		}
	}
	return strings.Join(list, " ")
}

func TestEveryRollbackRestoresShippedFiles(t *testing.T) {
	for name, p := range rollbackPaths() {
		if p.release {
			continue // charts ship no files
		}
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p.send(c, "v1", shipping("first"))
				c.wait(time.Minute)
				p.send(c, p.image, shipping("second"))
				c.contains(p.rollBack(c), "copy of /src/conf until")
				c.equal("after the rollback", c.mounted(), "first /src/static")

				rollbackPath{}.send(c, "v1", shipping("first"))
				c.wait(time.Minute)
				c.equal("after the next deploy", c.mounted(), "/src/conf /src/static")
			})
		})
	}
}

func TestRepeatedRollbacksKeepTheCopies(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		for i, conf := range []string{"first", "first", "second"} {
			rollbackPath{}.send(c, fmt.Sprint("v", i), shipping(conf))
			c.wait(time.Minute)
		}
		for _, image := range []string{"v1", "v0"} {
			c.changeStack("/rollback", nil)
			c.equal("image", c.serving(), image)
			c.equal("files", c.mounted(), "first /src/static")
		}
	})
}

func TestRestoringFilesStopsNoServingTaskFirst(t *testing.T) {
	for _, name := range []string{"service", "stack", "aborted canary", "aborted blue-green", "retained blue-green"} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p := rollbackPaths()[name]
				p.send(c, "v1", shipping("first"))
				c.wait(time.Minute)
				p.send(c, p.image, shipping("second"))
				c.wait(time.Minute)
				c.ok(c.request(http.MethodPost, p.request, struct{}{}, nil))
				for range 3000 {
					c.wait(10 * time.Millisecond)
					c.contains(c.mounted(), "/src/static")
				}
				c.equal("files", c.mounted(), "first /src/static")
			})
		})
	}
}

func TestAutomaticRollbackDropsATakenPort(t *testing.T) {
	for _, name := range []string{"automatic service", "automatic stack", "automatic service and stack", "automatic release"} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p := rollbackPaths()[name]
				published := &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 8080}}}
				p.send(c, "v1", func(s *stackspec.Spec) { s.Services[0].EndpointSpec = published })
				c.wait(time.Minute)
				p.send(c, p.image, func(*stackspec.Spec) {})
				c.wait(time.Second)
				other := service("other", "other")
				other.EndpointSpec = published
				other.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(0))}
				c.ok(c.request(http.MethodPost, "/services/create", other, nil))
				c.contains(p.rollBack(c), "port 8080, which service shop_other has taken")
			})
		})
	}
}

func TestStackRollbackSkipsAnUpgradeThatTimedOut(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("v1")))
		c.fails("", c.deploy(chart("unready"), func(d *appspec.Deploy) { d.Timeout = time.Minute }))
		c.wait(time.Minute)
		c.contains(fmt.Sprint(c.request(http.MethodPost, shopStack+"/rollback", struct{}{}, nil)), "shoal app rollback")
	})
}
