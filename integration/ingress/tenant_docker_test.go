//go:build docker

package ingress

import (
	"testing"

	"shoal/integration/harness"
)

// tenantStack has a gate without a route.
const tenantStack = `
services:
  web:
    image: ` + harness.Image + `
    deploy: {update_config: {monitor: 1ms}}
    labels:
      traefik.http.services.web.loadbalancer.server.port: 8080
      traefik.http.routers.acme.rule: Host("acme.tenants.test")
      traefik.http.routers.acme.entrypoints: web
      traefik.http.routers.acme.middlewares: login
      traefik.http.middlewares.login.forwardauth.address: http://gate:8080/healthz
      traefik.http.routers.admin.rule: Host("*.tenants.test") && PathPrefix("/health")
      traefik.http.routers.admin.entrypoints: web
      traefik.http.routers.admin.middlewares: office
      traefik.http.middlewares.office.ipallowlist.sourcerange: 203.0.113.0/24
  gate:
    image: ` + harness.Image + `
    deploy: {update_config: {monitor: 1ms}}
`

func (s *site) tenants(t *testing.T) {
	const expose = "shoal route settings --traefik-labels --traefik-exposed-by-default"
	s.write(t, "tenants.yaml", tenantStack)
	s.user.Expect(t, expose+"=false && shoal stack deploy --resolve-image never -c tenants.yaml tenants", 0, "add the label traefik.enable=true")
	s.user.Expect(t, "shoal service update -d --allow subnet=203.0.113.0/24 tenants_gate", 0)
	s.user.Expect(t, expose+" --dry-run && ! shoal route ls | grep tenants.test", 0, "+ tenants_web: host=acme.tenants.test")
	s.user.Expect(t, expose, 0)
	s.serves(t, "http://acme.tenants.test/", hello)
	s.serves(t, "http://acme.tenants.test/healthz", "403 Forbidden")
	s.user.Expect(t, "shoal service rm tenants_gate", 0)
	s.serves(t, "http://acme.tenants.test/", "503 Service Unavailable")
}
