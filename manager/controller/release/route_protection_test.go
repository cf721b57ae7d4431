package release_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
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

// access lists the routes with their restrictions.
func (c *cluster) access() string {
	var routes []string
	for _, r := range c.routeStatus().Routes {
		routes = append(routes, r.String())
	}
	slices.Sort(routes)
	return strings.Join(routes, " ")
}

// canonical returns a list for withRoutes as access prints it.
func (c *cluster) canonical(list string) string {
	spec := stackspec.Spec{Services: make([]stackspec.Service, 1)}
	c.withRoutes(list)(&spec)
	var routes []string
	for _, r := range spec.Services[0].Routes {
		routes = append(routes, r.String())
	}
	slices.Sort(routes)
	return strings.Join(routes, " ")
}

func TestOnlyARequestedRollbackRemovesAProtection(t *testing.T) {
	const open, restricted = "a.test:80", "a.test:80,allow=10.0.0.0/8"
	for name, p := range rollbackPaths() {
		for format, give := range map[string]func(*cluster, string) func(*stackspec.Spec){
			"setting": (*cluster).withRoutes,
			"label": func(_ *cluster, route string) func(*stackspec.Spec) {
				return func(spec *stackspec.Spec) { spec.Services[0].Labels = map[string]string{ingress.Label: route} }
			},
		} {
			t.Run(name+"/"+format, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p.send(c, "v1", give(c, open))
					c.wait(time.Minute)
					p.send(c, p.image, give(c, restricted))
					if p.refusable {
						c.contains(p.rollBack(c), "removes the allow list of route a.test")
						c.equal("routes", c.access(), c.canonical(open))
						return
					}
					c.contains(p.rollBack(c), "route a.test keeps the restrictions of the failed version")
					c.editWeb(scaleToTwo)
					c.equal("routes", c.access(), c.canonical(restricted))
					p.send(c, "v1", give(c, open))
					c.wait(time.Minute)
					c.equal("after a deploy", c.access(), c.canonical(open))
				})
			})
		}
	}
}

func TestAnAutomaticRollbackRestoresAllButAccess(t *testing.T) {
	const allow = ",allow=10.0.0.0/8"
	login := ",basic_auth_user=u:$2y$05$" + strings.Repeat("a", 53)
	second := ",basic_auth_user=v:$2y$05$" + strings.Repeat("a", 53)
	for name, test := range map[string]struct{ restored, failed, want string }{
		"other options": {"a.test:80,compress", "a.test:81,sticky" + allow + login, "a.test:80,compress" + allow + login},
		"new path":      {"a.test:80", "a.test:81 a.test/admin:81" + login, "a.test:80 a.test/admin:80" + login},
		"stripped path": {"a.test/v1:80,strip", "a.test/v1:80,strip a.test/v1/admin:80" + allow, "a.test/v1:80,strip a.test/v1/admin:80,rewrite=/admin" + allow},
		"open subpath":  {"a.test/api:80 a.test:80" + login, "a.test:80" + login, "a.test/api:80" + login + " a.test:80" + login},
		"method":        {"a.test:80", "a.test:80 a.test:80,method=POST" + login, "a.test:80 a.test:80,method=POST" + login},
		"blocked path":  {"a.test:80", "a.test:80 a.test/metrics,respond=403", "a.test:80 a.test/metrics,respond=403"},
		"narrower list": {"a.test:80" + allow, "a.test:80,allow=10.0.0.0/16", "a.test:80,allow=10.0.0.0/16"},
		"removed user":  {"a.test:80" + login + second, "a.test:80" + login, "a.test:80" + login},
		"added user":    {"a.test:80" + login, "a.test:80" + login + second, "a.test:80" + login},
		"opened":        {"a.test:80" + allow + login, "a.test:80", "a.test:80" + allow + login},
		"other host":    {"a.test:80", "b.test:80" + login, "a.test:80"},
	} {
		for _, path := range []string{"automatic service", "automatic stack", "automatic release"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p := rollbackPaths()[path]
					p.send(c, "v1", c.withRoutes(test.restored))
					c.wait(time.Minute)
					p.send(c, p.image, c.withRoutes(test.failed))
					p.rollBack(c)
					c.equal("routes", c.access(), c.canonical(test.want))
				})
			})
		}
	}
}

func TestAnAutomaticRollbackKeepsTheSecretOfALogin(t *testing.T) {
	withUsers := func(c *cluster, names ...string) func(*stackspec.Spec) {
		return func(spec *stackspec.Spec) {
			if len(names) == 0 {
				c.withRoutes("a.test:80")(spec)
				return
			}
			c.withRoutes("a.test:80,basic_auth=shop_users")(spec)
			secret := swarm.SecretSpec{Name: "shop_users"}
			for _, name := range names {
				secret.Data = fmt.Appendf(secret.Data, "%s:$2y$05$%s\n", name, strings.Repeat("a", 53))
			}
			spec.Secrets = append(spec.Secrets, secret)
		}
	}
	for name, before := range map[string][]string{"new login": nil, "removed user": {"kept", "removed"}} {
		for _, path := range []string{"automatic stack", "automatic release"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p := rollbackPaths()[path]
					p.send(c, "v1", withUsers(c, before...))
					c.wait(time.Minute)
					p.send(c, p.image, withUsers(c, "kept"))
					p.rollBack(c)
					c.equal("routes", c.access(), c.canonical("a.test:80,basic_auth=shop_users"))
					users := query.SecretValue.Newest(c.store.View(), "shop_users").Spec.Data
					c.equal("users", string(users), "kept:$2y$05$"+strings.Repeat("a", 53)+"\n")
				})
			})
		}
	}
}

func TestAPrivateNameAcceptsPrivateClients(t *testing.T) {
	public := netip.MustParseAddr("203.0.113.7")
	for route, acceptsPublic := range map[string]bool{
		"api.internal:80": false, "wiki:80": false, "*.home.arpa:80,tls=off": false, "api.internal:80,allow=0.0.0.0/0": true,
		"internal.example.com:80": true, "shop.plan:80": true,
	} {
		t.Run(route, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				rollbackPaths()["stack"].send(c, "v1", c.withRoutes(route))
				allow := c.routeStatus().Routes[0].Allow
				accepts := func(client netip.Addr) bool {
					return len(allow) == 0 || slices.ContainsFunc(allow, func(p netip.Prefix) bool { return p.Contains(client) })
				}
				if accepts(public) != acceptsPublic || !accepts(netip.MustParseAddr("192.168.1.9")) {
					c.t.Errorf("the route allows %v", allow)
				}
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

func TestRollbackOfARouteThatMovesToAnOpenService(t *testing.T) {
	for path, want := range map[string]string{
		"stack": "service shop_web: the rollback removes the allow list of route a.test", "automatic stack": "route a.test keeps the restrictions",
	} {
		t.Run(path, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				p := rollbackPaths()[path]
				p.send(c, "v1", c.withRoutes("a.test:80"))
				c.wait(time.Minute)
				p.send(c, p.image, func(spec *stackspec.Spec) {
					spec.Services = append([]stackspec.Service{service("gateway", "v1")}, spec.Services...)
					c.withRoutes("a.test:80,allow=10.0.0.0/8")(spec)
				})
				c.contains(p.rollBack(c), want)
				c.equal("is restricted", fmt.Sprint(c.routeStatus().Routes[0].Restricts()), fmt.Sprint(p.atomic))
			})
		})
	}
}
