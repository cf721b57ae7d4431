package release_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/stackspec"
)

// withRoutes gives the first service the routes in a space-separated list.
func (c *cluster) withRoutes(list string) func(*stackspec.Spec) {
	return func(spec *stackspec.Spec) {
		for text := range strings.FieldsSeq(list) {
			route, err := ingress.Parse(text)
			c.ok(err)
			spec.Services[0].Routes = append(spec.Services[0].Routes, route)
		}
	}
}

func TestEveryRollbackReportsALostProtection(t *testing.T) {
	for name, p := range rollbackPaths() {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p.send(c, "v1", c.withRoutes("a.test:80"))
				c.wait(time.Minute)
				p.send(c, p.image, c.withRoutes("a.test:80,allow=10.0.0.0/8"))
				c.contains(p.rollBack(c), "removes the allow list of route a.test")
			})
		})
	}
}

func TestRollbackOfRoutesAloneReportsALostProtection(t *testing.T) {
	const allow = ",allow=10.0.0.0/8"
	login := ",basic_auth_user=u:$2y$05$" + strings.Repeat("a", 53)
	for name, test := range map[string]struct{ restored, current, want string }{
		"login":            {"a.test:80" + allow, "a.test:80" + allow + login, "removes the authentication of route a.test"},
		"both":             {"a.test:80", "a.test:80" + allow + login, "removes the authentication and removes the allow list of route a.test"},
		"open parent":      {"a.test:80", "a.test:80 a.test/admin:80" + login, "removes the authentication of route a.test/admin"},
		"protected parent": {"a.test:80 a.test/admin:80" + login, "a.test/admin/users:80" + login, ""},
		"other path":       {"a.test/ad:80", "a.test/admin:80" + login, ""},
		"other host":       {"a.test:80", "b.test:80" + login, ""},
		"open subpath":     {"a.test/api:80 a.test:80" + login, "a.test:80" + login, "removes the authentication of route a.test/api"},
		"exact path":       {"a.test/admin:80,exact=true a.test/admin:80", "a.test/admin:80,exact=true a.test/admin:80" + login, "removes the authentication of route a.test/admin"},
		"method":           {"a.test:80", "a.test:80 a.test:80,method=POST" + login, "removes the authentication of route a.test,method=POST"},
		"wildcard":         {"*.a.test:80,tls=off", "b.a.test:80" + login, "removes the authentication of route b.a.test"},
		"priority":         {"a.test:80,priority=9 a.test/admin:80,priority=5" + login, "a.test:80,priority=9 a.test/admin:80,priority=10" + login, "removes the authentication of route a.test/admin"},
		"blocked path":     {"a.test:80", "a.test:80 a.test/metrics,respond=403", "removes the 403 response of route a.test/metrics"},
		"wider list":       {"a.test:80" + allow, "a.test:80,allow=10.0.0.0/16", "widens the allow list of route a.test"},
		"narrower list":    {"a.test:80,allow=10.1.0.0/16", "a.test:80" + allow, ""},
		"gained":           {"a.test:80" + login, "a.test:80", ""},
	} {
		for _, path := range []string{"service", "stack"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p := rollbackPaths()[path]
					for _, routes := range []string{test.restored, test.current} {
						p.send(c, "v1", c.withRoutes(routes))
						c.wait(time.Minute)
					}
					_, warning, _ := strings.Cut(p.rollBack(c), "the rollback ")
					lost, _, _ := strings.Cut(warning, ":")
					c.equal("lost", lost, test.want)
				})
			})
		}
	}
}

func TestRollbackReportsARouteThatMovesToAnOpenService(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		p := rollbackPaths()["stack"]
		p.send(c, "v1", c.withRoutes("a.test:80"))
		c.wait(time.Minute)
		p.send(c, "v1", func(spec *stackspec.Spec) {
			spec.Services = append([]stackspec.Service{service("gateway", "v1")}, spec.Services...)
			c.withRoutes("a.test:80,allow=10.0.0.0/8")(spec)
		})
		c.contains(p.rollBack(c), "service shop_web: the rollback removes the allow list of route a.test")
	})
}

func TestAProtectionThatARollbackRemovesIsAProblem(t *testing.T) {
	restrict := func(s *api.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Image = "unlistening"
		s.Routes[0].Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	}
	for name, fail := range map[string]func(*cluster){
		"stack":   func(c *cluster) { c.changeStack("", c.webStack("", restrict)) },
		"service": func(c *cluster) { c.editWeb(restrict) },
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.changeStack("", c.webStack("web:1"))
				fail(c)
				c.editWeb(scaleToTwo)
				c.updateImage("web:2")
				c.updateImage("unlistening")
				c.editWeb(func(s *api.ServiceSpec) {
					s.Routes = append(s.Routes, ingress.Route{Host: "b.test", Port: 80, TLS: ingress.TLSOff})
				})
				c.contains(c.problem(notify.RouteUnprotected).Cause, "removes the allow list of route a.test")
				c.changeStack("", c.webStack("broken"))
				c.contains(c.problem(notify.RouteUnprotected).Cause, "removes the allow list")
				for range 2 {
					kept := c.webStack("broken")
					kept.Atomic = false
					c.changeStack("", kept)
				}
				c.contains(c.problem(notify.RouteUnprotected).Cause, "removes the allow list")
				c.changeStack("", c.webStack("web:1"))
				c.changeStack("", c.webStack("broken"))
				c.equal("after a deploy", c.problem(notify.RouteUnprotected).Cause, "")

				c.wait(time.Minute)
				fail(c)
				c.contains(c.problem(notify.RouteUnprotected).Cause, "removes the allow list")
				c.editWeb(func(s *api.ServiceSpec) { s.Routes[0].Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/25")} })
				c.equal("with an allow list", c.problem(notify.RouteUnprotected).Cause, "")
			})
		})
	}
}
