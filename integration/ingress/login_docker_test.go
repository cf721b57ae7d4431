//go:build docker

package ingress

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/crypto/bcrypt"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// oauth2-proxy checks the passwords of a file, so it contacts no provider.
const guardedStack = `
x-route-options:
  login:
    tls: internal
    forward_auth: {service: sso, port: 4180, path: /oauth2/auth, headers: [X-Auth-Request-User], signin: /oauth2/sign_in}
    response_header: {X-Guarded: "${GUARD:-1}"}
services:
  web:
    image: ` + harness.Image + `
    deploy: {update_config: {monitor: 1ms}}
    x-route:
      - {host: wiki.internal, port: 8080, use: login, error_pages: {maintenance: later}}
      - {host: wiki.internal, path: /hook, port: 8080, tls: internal, buffer: true, rate_limit: 2/h}
  sso:
    image: ` + harness.Image + `
    volumes: ["%s:/oauth2-proxy:ro"]
    entrypoint: /oauth2-proxy
    command: >-
      --http-address 0.0.0.0:4180 --reverse-proxy --set-xauthrequest --htpasswd-file /run/secrets/users --email-domain *
      --client-id unused --client-secret unused --cookie-secret 0123456789abcdef --whitelist-domain wiki.internal
    secrets: [users]
    deploy: {update_config: {monitor: 1ms}}
    x-route: {host: wiki.internal, path: /oauth2, port: 4180, tls: internal, compress: true}
secrets:
  users: {file: users}
configs:
  later: {content: <p>Back at noon}
`

const labeledStack = `
services:
  web:
    image: ` + harness.Image + `
    deploy: {update_config: {monitor: 1ms}}
    labels:
      traefik.http.routers.site.rule: Host("cms.test")
      traefik.http.routers.site.entrypoints: web
      traefik.http.routers.admin.rule: Host("cms.test") && PathPrefix("/health")
      traefik.http.routers.admin.entrypoints: web
      traefik.http.routers.admin.middlewares: office@file
      traefik.http.services.web.loadbalancer.server.port: 8080
      traefik.http.routers.site.middlewares: staff
  guard:
    image: ` + harness.Image + `
    deploy:
      replicas: 0
      labels: {traefik.http.middlewares.staff.ipallowlist.sourcerange: 0.0.0.0/0}
`

// TestSites runs what would otherwise need a second proxy.
func TestSites(t *testing.T) {
	t.Parallel()
	s := &site{Site: harness.FormSite(t, 2, 1, lab.HostConfig{Engine: "newest"}), roots: x509.NewCertPool()}
	s.user = harness.User{Host: s.Host(1), Dir: t.TempDir()}
	t.Run("Wildcard", s.wildcard)
	t.Run("Login", s.login)
	t.Run("TraefikLabels", s.traefikLabels)
	t.Run("Tenants", s.tenants)
}

func (s *site) login(t *testing.T) {
	const deploy = "shoal stack deploy --quiet --resolve-image never -c guarded.yaml wiki"
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	harness.Must(t, err)
	s.write(t, "users", "reader:"+string(hash)+"\n")
	s.write(t, "guarded.yaml", fmt.Sprintf(guardedStack, tiertest.Prebuilt(t, "bin/oauth2-proxy")))
	s.user.Expect(t, deploy, 0)
	s.roots.AppendCertsFromPEM([]byte(s.user.Expect(t, "shoal route ca", 0)))
	const toLogin = "302 Found /oauth2/sign_in?rd=https%3A%2F%2Fwiki.internal%2Fhealthz"
	s.serves(t, "https://wiki.internal/healthz", toLogin)

	browser := s.through(s.Host(2).Addr)
	defer browser.CloseIdleConnections()
	browser.Jar, err = cookiejar.New(nil)
	harness.Must(t, err)
	browser.CheckRedirect = nil
	visit := func(response *http.Response, err error) string {
		harness.Must(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		harness.Must(t, err)
		return fmt.Sprintf("%d %s guard=%s gzip=%t %s", response.StatusCode, response.Request.URL.Path, response.Header.Get("X-Guarded"), response.Uncompressed, body)
	}
	signIn := func(password string) string {
		form := url.Values{"username": {"reader"}, "password": {password}, "rd": {"https://wiki.internal/healthz"}}
		return visit(browser.PostForm("https://wiki.internal/oauth2/sign_in", form))
	}
	awaitVisit := func(want string) {
		harness.WaitFor(t, want, func() (string, bool) {
			got := visit(browser.Get("https://wiki.internal/healthz"))
			return got, got == want
		})
	}
	harness.Contains(t, visit(browser.Get("https://wiki.internal/healthz")), "200 /oauth2/sign_in guard= gzip=true")
	harness.Contains(t, signIn("wrong"), "401 /oauth2/sign_in")
	harness.Contains(t, signIn("secret"), "200 /healthz guard=1 gzip=false ok")

	// The second upload needs a file, which the unprivileged proxy must be able to create.
	for _, upload := range []struct {
		size int
		want string
	}{{1, "204 /hook"}, {1<<20 + 1, "204 /hook"}, {1, "429 /hook"}} {
		harness.Contains(t, visit(browser.Post("https://wiki.internal/hook", "", bytes.NewReader(make([]byte, upload.size)))), upload.want)
	}

	s.user.Expect(t, "shoal route maintenance on wiki.internal && GUARD=2 "+strings.Replace(deploy, "--quiet", "", 1)+" && shoal route ls", 0,
		"wiki_web is in maintenance at https://wiki.internal", "wiki_web:8080 (maintenance)")
	s.serves(t, "https://wiki.internal/healthz", "503 Service Unavailable <p>Back at noon")
	s.user.Expect(t, "shoal route maintenance on --allow "+s.GatewayAddr()+" wiki.internal", 0)
	harness.Contains(t, visit(browser.Get("https://wiki.internal/healthz")), "200 /healthz guard=2") // the command has waited for the proxies
	awaitVisit("200 /healthz guard=2 gzip=false ok\n")
	s.user.Expect(t, "shoal route maintenance off wiki.internal && shoal service scale wiki_sso=0", 0)
	awaitVisit("503 /healthz guard=2 gzip=false Service Unavailable\n")
	s.user.Expect(t, "shoal service update -d --route-rm wiki.internal/hook --route-add wiki.internal:8080,tls=internal wiki_web", 0)
	awaitVisit("200 /healthz guard= gzip=false ok\n")
	s.user.Expect(t, "shoal stack rm wiki", 0)
}

func (s *site) traefikLabels(t *testing.T) {
	s.write(t, "labeled.yaml", labeledStack)
	s.user.Expect(t, "shoal route settings --traefik-labels && shoal stack deploy --resolve-image never -c labeled.yaml cms", 0,
		"responds with 403: there are no shared options office")
	s.serves(t, "http://cms.test/", hello)
	s.serves(t, "http://cms.test/healthz", "403 Forbidden")
	s.user.Expect(t, "shoal route options set office allow="+s.GatewayAddr(), 0)
	s.serves(t, "http://cms.test/healthz", "200 OK ok")
	s.user.Expect(t, "shoal route options set office allow=203.0.113.0/24 && shoal route options ls", 0, "allow=203.0.113.0/24")
	s.serves(t, "http://cms.test/healthz", "403 Forbidden")
	s.user.Expect(t, "shoal route options rm office", 1, "in use by service cms_web")

	// "docker stack deploy" reads all versions before its first update.
	client := s.API[s.Host(1)]
	web, _, err := client.ServiceInspectWithRaw(t.Context(), "cms_web", swarm.ServiceInspectOptions{})
	harness.Must(t, err)
	s.user.Expect(t, "shoal service update -d --label-add traefik.http.middlewares.staff.ipallowlist.sourcerange=203.0.113.0/24 cms_guard", 0)
	s.serves(t, "http://cms.test/", "403 Forbidden")
	_, err = client.ServiceUpdate(t.Context(), web.ID, web.Version, web.Spec, swarm.ServiceUpdateOptions{})
	harness.Must(t, err)
}
