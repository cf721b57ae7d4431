package release_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/net/pki"
)

// routeLabels return the labels for a route of a.test, which only a subnet may use unless that is empty.
func routeLabels() map[string]func(port int, subnet string) map[string]string {
	return map[string]func(int, string) map[string]string{
		"shoal": func(port int, subnet string) map[string]string {
			return map[string]string{ingress.Label: strings.TrimSuffix(fmt.Sprintf("a.test:%d,allow=%s", port, subnet), ",allow=")}
		},
		"traefik": func(port int, subnet string) map[string]string {
			labels := map[string]string{
				"traefik.enable":                                     "true",
				"traefik.http.routers.web.rule":                      "Host(`a.test`)",
				"traefik.http.services.web.loadbalancer.server.port": fmt.Sprint(port),
			}
			if subnet != "" {
				labels["traefik.http.routers.web.middlewares"] = "office"
				labels["traefik.http.middlewares.office.ipallowlist.sourcerange"] = subnet
			}
			return labels
		},
	}
}

// portsAndClients lists the port and the allow list of each route.
func (c *cluster) portsAndClients() (text string) {
	for _, r := range c.routeStatus().Routes {
		text += fmt.Sprint(r.Port, r.Allow)
	}
	return text
}

func TestDockerStackDeployEndsWhatARollbackHasKept(t *testing.T) {
	const wide, narrow = "10.0.0.0/8", "10.1.0.0/16"
	for format, labelsFor := range routeLabels() {
		for name, test := range map[string]struct {
			restored   string
			failedPort int
		}{"same port": {"", 80}, "other port": {"", 81}, "narrower on another port": {wide, 81}} {
			for _, path := range []string{"automatic service", "automatic stack"} {
				t.Run(format+"/"+name+"/"+path, func(t *testing.T) {
					runWithMesh(t, func(c *cluster) {
						c.post(routeSettings, c.settingsWith(func(s *ingress.Settings) { s.TraefikLabels = true }))
						p := rollbackPaths()[path]
						p.send(c, "v1", func(spec *stackspec.Spec) { spec.Services[0].Labels = labelsFor(80, test.restored) })
						c.wait(time.Minute)
						p.send(c, p.image, func(spec *stackspec.Spec) { spec.Services[0].Labels = labelsFor(test.failedPort, narrow) })
						p.rollBack(c)
						c.editWeb(scaleToTwo)
						c.equal("after the rollback", c.portsAndClients(), "80 ["+narrow+"]")
						c.equal("problems", fmt.Sprint(c.routeStatus().Skipped), "[]")

						c.editWeb(func(s *api.ServiceSpec) {
							s.Labels = map[string]string{stackspec.Label: "shop"}
							maps.Copy(s.Labels, labelsFor(80, "192.0.2.0/24"))
							s.Routes = nil // Docker's client does not know the setting
						})
						c.equal("after a deploy", c.portsAndClients(), "80 [192.0.2.0/24]")
					})
				})
			}
		}
	}
}

func TestARollbackKeepsALabelsRestrictionOutOfTheSetting(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		p := rollbackPaths()["automatic service"]
		withLabel := func(route string) func(*stackspec.Spec) {
			return func(spec *stackspec.Spec) {
				c.withRoutes("b.test:80")(spec)
				spec.Services[0].Labels = map[string]string{ingress.Label: route}
			}
		}
		p.send(c, "v1", withLabel("a.test:80,allow=10.0.0.0/8"))
		c.wait(time.Minute)
		p.send(c, p.image, withLabel("a.test:81,allow=10.1.0.0/16"))
		p.rollBack(c)
		c.equal("after the rollback", c.access(), c.canonical("a.test:80,allow=10.1.0.0/16 b.test:80"))
		c.editWeb(func(s *api.ServiceSpec) {
			s.Labels = map[string]string{stackspec.Label: "shop", ingress.Label: "a.test:80,allow=192.0.2.0/24"}
			s.Routes = nil
		})
		c.equal("after a deploy", c.access(), c.canonical("a.test:80,allow=192.0.2.0/24 b.test:80"))
	})
}

func TestAnAutomaticRollbackKeepsOtherKindsOfLogin(t *testing.T) {
	authority, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	withGate := func(spec *stackspec.Spec) {
		spec.Services = append(spec.Services, service("sso", "v1"))
		spec.Secrets = append(spec.Secrets, swarm.SecretSpec{Name: "shop_ca", Data: authority.CertPEM})
	}
	for _, login := range []string{"client_ca=shop_ca", "forward_auth=shop_sso:4180"} {
		for _, path := range []string{"automatic service", "automatic stack"} {
			t.Run(login+"/"+path, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					p := rollbackPaths()[path]
					for _, version := range [][2]string{{"v1", "a.test:80"}, {p.image, "a.test:81," + login}} {
						p.send(c, version[0], func(spec *stackspec.Spec) {
							c.withRoutes(version[1])(spec)
							withGate(spec)
						})
						c.wait(5 * time.Minute)
					}
					c.runs("v1=2")
					c.equal("routes", c.access(), c.canonical("a.test:80,"+login))
				})
			})
		}
	}
}

func TestTheRollbackOfOneServiceDoesNotHandItsPathToAnOpenOne(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		p := rollbackPaths()["automatic service"]
		for _, version := range [][2]string{{"v1", ""}, {p.image, "a.test/admin:80,allow=10.0.0.0/8"}} {
			p.send(c, version[0], func(spec *stackspec.Spec) {
				site := service("site", "v1")
				site.Labels = map[string]string{ingress.Label: "a.test:80"}
				spec.Services = append(spec.Services, site)
				c.withRoutes(version[1])(spec)
			})
			c.wait(5 * time.Minute)
		}
		c.runs("v1=2")
		c.equal("routes", c.access(), c.canonical("a.test:80 a.test/admin,respond=403,tls=off"))

		c.editWeb(func(s *api.ServiceSpec) {
			route, err := ingress.Parse("a.test/admin:80,allow=10.1.0.0/16")
			c.ok(err)
			s.Routes = []ingress.Route{route}
		})
		c.equal("with a new route", c.access(), c.canonical("a.test:80 a.test/admin:80,allow=10.1.0.0/16"))
	})
}
