package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

// person logs in with an address and groups, which are given as JSON.
func (s *loginSite) person(login, address, groups string) user {
	s.t.Helper()
	u := s.holderOf(s.IDToken("shoal", time.Minute, fmt.Sprintf(`"sub":"id-%s","email":%[1]q,"email_verified":true,"groups":[%s]`, address, groups)))
	u.must(login)
	return u
}

// tokenOf returns a user with a token that another one creates.
func (s *loginSite) tokenOf(creator user, flags string) user {
	s.t.Helper()
	u := s.follower.remoteUser(s.t)
	u.env["SHOAL_TOKEN"] = strings.Fields(creator.must("token create -q " + flags))[0]
	return u
}

func TestEndingAPersonsAccess(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("company", "--client-id shoal")
	s.admin.must("provider allow --claim groups=ops --role admin company")
	s.admin.must("provider allow --claim groups=staff --role admin company")
	for i, c := range []struct{ group, removal string }{
		{"ops", "token rm --force --owner Ops@example.com"}, {"ops", "provider disallow company 1"}, {"staff", "provider rm company"},
	} {
		leaver := s.person(login, "ops@example.com", strconv.Quote(c.group))
		laptop := s.tokenOf(leaver, "--role admin laptop")
		middle := s.tokenOf(laptop, "--role admin middle")
		disguised := s.tokenOf(middle, "--role admin --owner nobody disguised")
		disguised.must("token update --owner somebody disguised")
		laptop.must("token rm middle")
		dir := t.TempDir()
		leaver.must("certificate --role admin desktop "+dir, "token rm desktop")
		withCertificate := fmt.Sprintf("--tlscacert %[1]s/ca.pem --tlscert %[1]s/cert.pem --tlskey %[1]s/key.pem node ls", dir)
		s.follower.remoteUser(t).must(withCertificate)
		leaver.must("certificate --role admin desktop "+t.TempDir(), "token rm desktop-")
		pipeline := s.tokenOf(leaver, fmt.Sprint("--role deployer ci", i))
		s.admin.must(fmt.Sprint("token update --owner shop-team ci", i))
		leaver.must("logout")
		leaver = s.person(login, "ops@example.com", strconv.Quote(c.group))

		s.admin.refused("token rm --owner ops@example.com", "laptop", "nothing was revoked")
		laptop.must("node ls")
		s.admin.must(c.removal, "laptop", "disguised", "desktop", "ops@example.com-")
		for _, u := range []user{leaver, laptop, disguised} {
			u.refused("node ls", "revoked")
		}
		s.follower.remoteUser(t).refused(withCertificate, "revoked")
		pipeline.must("stack ls")
	}
}

func TestAPersonsLoginRulesEndWithTheirAccess(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("company", "--client-id shoal")
	s.admin.must("provider allow --claim email=boss@example.com --role admin company")
	s.admin.must("provider allow --claim email=intern@example.com --role viewer company")
	s.admin.must("provider allow --claim groups=ops --role deployer company")
	s.admin.must("token rm -f --owner boss@example.com", "rule 1 of provider company")
	s.holderOf(s.IDToken("shoal", time.Minute, `"sub":"1","email":"boss@example.com","email_verified":true`)).refused(login, "no rule")

	s.person(login, "intern@example.com", `"ops"`)
	s.admin.must("token rm -f --owner intern@example.com")
	s.person(login, "intern@example.com", `"ops"`).must("whoami", "viewer")
}

func TestARenewedCertificateKeepsItsOwner(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	for _, person := range []string{"dev@example.com", "desktop"} {
		admin.must("certificate --role admin --owner dev@example.com desktop " + t.TempDir())
		admin.must("certificate --role admin desktop " + t.TempDir())
		admin.must("token rm -f --owner " + person)
		admin.await("token ls -q", "")
	}
}

func TestLoginsEndWithALogoutOrAnotherGroup(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("company", "--client-id shoal")
	s.admin.must("provider allow --claim groups=ops --role admin company")
	s.admin.must("provider allow --claim groups=staff --role viewer company")
	asAdmin := s.person(login, "dev@example.com", `"ops"`)
	atHome := s.person(login, "dev@example.com", `"staff"`)
	asAdmin.refused("node ls", "revoked")
	atWork := s.person(login, "dev@example.com", `"staff"`)
	if out := atWork.must("logout"); strings.Contains(out, "WARNING") {
		t.Error(out)
	}
	atHome.must("node ls")
	s.admin.await("token ls --format {{.Owner}}:{{.Role}}", "dev@example.com:viewer")
}

func routedFile(route string) string {
	return "services: {web: {image: 'web:1', environment: [NOTE=private], x-route: '" + route + ",tls=off', deploy: {replicas: 0}}}"
}

func TestAMemberOfSeveralTeams(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("company", "--client-id shoal --match all")
	s.admin.must("provider allow --claim email=*@example.com --role viewer company")
	s.admin.must("provider allow --claim groups=acme:shop --role admin --stack shop --grant host:*.shop.test --grant secret:shared company")
	s.admin.must("provider allow --claim groups=acme:blog --role deployer --stack blog company")
	s.admin.must(s.admin.deployLine("bank", webFile(42, "replicas: 1")))
	value := " " + s.admin.save("value", "text")
	s.admin.must("secret create shared" + value)
	s.admin.must("secret create --label com.docker.stack.namespace=bank bank_key" + value)

	both := s.person(login, "dev@example.com", `"acme:shop","acme:blog"`)
	both.must("whoami", "deployer of blog", "viewer of all stacks")
	both.must(both.deployLine("shop", routedFile("www.shop.test:80")))
	both.must(both.deployLine("blog", webFile(7, "replicas: 1")))
	both.must("service update -d --secret-add shared --cap-add NET_ADMIN shop_web")
	both.must("service inspect blog_web", "VERSION=7")
	both.refused(both.deployLine("blog", routedFile("blog.shop.test:80")), "requires the grant host:")
	both.refused("service update -d --cap-add NET_ADMIN blog_web", "grant capabilities")
	both.refused("service update -d --secret-add shared blog_web", "grant secret:shared")
	both.refused("service update -d --label-add com.docker.stack.namespace=blog shop_web", "permission denied")
	both.refused("exec --privileged blog_web true", "grant privileged")

	both.must("service inspect bank_web", "VERSION=(hidden)")
	both.refused("service update -d --secret-add bank_key shop_web", "out of scope")
	both.refused(both.deployLine("bank", webFile(1, "replicas: 1"))+" --dry-run", "out of scope")
	both.refused("service scale -d bank_web=0", "permission denied")
	both.refused("exec bank_web true", "permission denied")

	s.admin.must("provider disallow company 3")
	both.refused("stack ls", "revoked")
	both = s.person(login, "dev@example.com", `"acme:shop"`)
	s.admin.must("provider update --match first company")
	both.refused("stack ls", "revoked")
}

func TestADeployerCannotBecomeAnotherStacksGate(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	owner := m.deployer(t, "sso", "--stack sso")
	other := m.deployer(t, "shop", "--stack shop --grant host:shop.test")
	gate := owner.deployLine("sso", "services: {gate: {image: 'web:1', deploy: {replicas: 0}}}")
	owner.must(gate)
	admin.refused("route options set login forward_auth=sso_gate/check", "needs a port")
	admin.must("route options set login forward_auth=sso_gate:80/check")
	admin.must(admin.deployLine("wiki", routedFile("wiki.test:80,use=login")))
	owner.must("stack stop sso", "sso_gate is the forward_auth service of another stack")
	admin.must("stack rm sso", "of service wiki_web", "of the shared route options login")
	other.refused("service create -d --no-resolve-image --name SSO_gate --label com.docker.stack.namespace=shop web:1", "the name is reserved")
	owner.must(gate)

	admin.must("secret create wiki_key " + admin.save("key", "text"))
	for _, option := range []string{"basic_auth=wiki_key", "basic_auth=wiki_missing", "client_ca=wiki_key"} {
		other.refused("service create -d --no-resolve-image --name shop_web --label com.docker.stack.namespace=shop --route shop.test:80,"+option+" web:1", "out of scope")
	}
}

func TestARollbackFindsItsFormerGate(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	owner := m.deployer(t, "sso", "--stack sso")
	other := m.deployer(t, "shop", "--stack shop")
	create := "service create -d --no-resolve-image --replicas 0 --name gate --label com.docker.stack.namespace=%s web:1"
	owner.must(fmt.Sprintf(create, "sso"))
	admin.must("service create -d --no-resolve-image --replicas 0 --name wiki --route wiki.test:80,tls=off,forward_auth=gate:80/check web:1")
	admin.must("service update -d --env-add A=1 --route-rm wiki.test wiki")
	owner.must("service rm gate")
	other.refused(fmt.Sprintf(create, "shop"), "the name is reserved")
	admin.must("service rollback -d wiki", "service gate of forward_auth does not exist")
	owner.must(fmt.Sprintf(create, "sso"))
}

func TestAnOlderCommandReadsButDoesNotWrite(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	for i, c := range []struct {
		method, agent, level string
		isRefused            bool
	}{
		{http.MethodPost, "shoal/1.2.0", "5", true},
		{http.MethodPost, "shoal/1.0.0", "", true},
		{http.MethodGet, "shoal/1.2.0", "5", false},
		{http.MethodPost, "shoal/2.0.0", "6", false},
		{http.MethodPost, "shoal-client", "5", false},
		{http.MethodPost, "Docker-Client/28.5.2", "", false},
	} {
		url := map[string]string{http.MethodGet: "http://shoal/configs", http.MethodPost: "http://shoal/configs/create"}[c.method]
		r, err := http.NewRequestWithContext(t.Context(), c.method, url, strings.NewReader(fmt.Sprintf(`{"Name":"c%d","Data":"eA=="}`, i)))
		harness.Must(t, err)
		r.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {c.agent}, "X-Shoal-Level": {c.level}}
		response, err := m.api.HTTPClient().Do(r)
		harness.Must(t, err)
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		hasFailed := response.StatusCode >= http.StatusBadRequest
		if hasFailed != c.isRefused || strings.Contains(string(body), "upgrade the client") != c.isRefused {
			t.Errorf("%+v: %s %s", c, response.Status, body)
		}
	}
}

func TestAWildcardRouterAboveAnotherStack(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	withRule := func(rule string) string {
		return `services: {web: {image: "web:1", deploy: {replicas: 0}, labels: [traefik.http.services.a.loadbalancer.server.port=80,
  traefik.http.middlewares.office.ipallowlist.sourcerange=192.0.2.0/24, traefik.http.routers.a.middlewares=office,
  traefik.http.routers.a.entrypoints=web, 'traefik.http.routers.a.rule=` + rule + `']}}`
	}
	admin.must("route settings --traefik-labels")
	admin.must(admin.deployLine("blog", withRule(`Host("blog.a.test")`)))
	wildcard := admin.deployLine("shop", withRule(`Host("*.a.test") && PathPrefix("/admin")`))
	m.deployer(t, "shop", "--stack shop --grant host:*.a.test").refused(wildcard, "could restrict the routers of another stack")
	admin.must(wildcard)
	admin.must("route ls", "blog.a.test/admin responds with 403")
	admin.must(admin.deployLine("shop", withRule(`Host("*.a.test") && PathPrefix("/")`)))
	admin.must(admin.deployLine("news", withRule(`Host("news.a.test")`)), "news_web is routed at http://news.a.test, but news.a.test responds with 403")
}
