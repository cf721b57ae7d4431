package inprocess

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

const (
	gitHubJob = `"sub":"repo:acme/shop:ref:refs/heads/main","repository":"acme/shop","repository_id":"4711","ref":"refs/heads/main","run_id":"8","actor":"dev"`
	gitLabJob = `"sub":"project_path:acme/shop","project_path":"acme/shop","project_id":"42","ref_protected":"true","pipeline_id":"9","user_login":"dev"`
)

// loginSite is a cluster with an issuer.
type loginSite struct {
	*harness.Issuer
	t        *testing.T
	follower *machine
	admin    user
	server   *httptest.Server
}

func newLoginSite(t *testing.T) *loginSite {
	t.Helper()
	c := form(t, 2, 0)
	return loginSiteOf(t, c.machines[0], c.machines[1])
}

// loginSiteOf has the admin on one machine, and lets the users connect to another.
func loginSiteOf(t *testing.T, ofAdmin, ofUsers *machine) *loginSite {
	t.Helper()
	s := &loginSite{t: t, follower: ofUsers, admin: ofAdmin.admin(t)}
	s.Issuer = harness.StartIssuer(t, func(h http.Handler) string {
		s.server = httptest.NewServer(h)
		t.Cleanup(s.server.Close)
		return s.server.URL
	})
	return s
}

// create adds a provider, and returns its audience and the command that logs in with it.
func (s *loginSite) create(name, flags string) (audience, login string) {
	s.t.Helper()
	_, login, _ = strings.Cut(s.admin.must("provider create --issuer "+s.URL+" "+flags+" "+name), "shoal login")
	login, _, _ = strings.Cut(login, "tcp://")
	return strings.TrimSpace(s.admin.must("provider ls --format {{.ClientID}}")), "login" + login
}

func (s *loginSite) holderOf(idToken string) user {
	u := s.follower.remoteUser(s.t)
	u.env["SHOAL_ID_TOKEN"] = idToken
	return u
}

func TestAJobOfGitHubActionsLogsIn(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("github", "--github")
	s.admin.refused("provider allow --claim repository=acme/shop --role deployer github", "repository_id")
	s.admin.must("provider allow --claim repository_id=4711 --claim ref=refs/heads/main --role deployer --stack shop github")
	job := func(claims string) user {
		u := s.follower.remoteUser(t)
		maps.Copy(u.env, s.RunnerVariables(claims))
		return u
	}
	s.follower.remoteUser(t).refused(login, "id-token: write")
	job(strings.Replace(gitHubJob, "4711", "47110", 1)).refused(login, "no rule of provider github", "repository_id=47110")
	job(strings.ReplaceAll(gitHubJob, "main", "main2")).refused(login, "no rule of provider github")
	job(gitHubJob).refused("login --provider github --ca-hash sha256:"+strings.Repeat("0", 64), "CA")

	ci := job(gitHubJob)
	ci.must(login, "acme/shop run 8 by dev (deployer)")
	ci.must(ci.deployLine("shop", webFile(1, "replicas: 1")))
	ci.refused(ci.deployLine("bank", webFile(1, "replicas: 1")), "out of scope")
	ci.refused("provider ls", "admin")
	s.admin.must("stack history shop", "acme/shop run 8 by dev")
	s.admin.must("audit", "acme/shop run 8 by dev", "uid ", "on node h1")

	s.server.Close()
	ci.must("stack ls", "shop")
	s.admin.must("provider disallow github 1")
	ci.refused("stack ls", "revoked")
}

func TestIDTokensAreChecked(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	s.admin.refused("provider create --gitlab --issuer "+s.URL+"/other gitlab", "cannot read")
	s.admin.refused("provider create --gitlab --issuer "+s.URL+"/ gitlab", "calls itself")
	audience, login := s.create("gitlab", "--gitlab")
	s.admin.must("provider allow --claim project_id=42 --claim ref_protected=true --role deployer --stack shop gitlab")
	valid := s.IDToken(audience, time.Minute, gitLabJob)
	other := s.IDToken(audience, time.Minute, gitLabJob)
	wronglySigned := valid[:strings.LastIndex(valid, ".")] + other[strings.LastIndex(other, "."):]

	s.holderOf("").refused(login, "id_tokens", audience)
	s.holderOf("text").refused(login, "invalid ID token")
	s.holderOf(wronglySigned).refused(login, "signature")
	s.holderOf(s.IDToken("shoal:another", time.Minute, gitLabJob)).refused(login, "audience")
	s.holderOf(s.IDToken(audience, -time.Minute, gitLabJob)).refused(login, "expired")
	s.admin.await("token ls -q", "")
	job := s.holderOf(valid)
	job.must(login, "acme/shop pipeline 9 by dev")
	s.holderOf(valid).refused(login, "already used")
	s.admin.must("provider rm gitlab")
	job.refused("stack ls", "revoked")
}

func TestTheFirstMatchingRuleGivesAllRights(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	_, login := s.create("company", "--client-id shoal")
	s.admin.refused("provider allow --claim email=* --role viewer company", "would match everybody")
	s.admin.must("provider allow --claim groups=shop --role deployer --stack shop company")
	s.admin.must("provider allow --claim realm_access.roles=ops --role admin company")
	s.admin.must("provider allow --claim email=*@example.com --role viewer company")
	s.admin.refused("provider allow --claim groups=shop --claim sub=1 --role admin company", "would never apply")
	s.admin.refused("provider allow --claim email=lead@example.com --role admin company", "add --before 3")
	s.admin.must("provider allow --claim email=lead@example.com --role admin --before 3 company", "rule 4")
	s.admin.refused("provider allow --claim email=l*@example.com --role viewer --before 4 company", "rule 4 would no longer apply")
	person := func(claims string) user { return s.holderOf(s.IDToken("shoal", time.Minute, `"sub":"1",`+claims)) }

	person(`"groups":["staff","shop"],"realm_access":{"roles":["ops"]}`).must(login, "(deployer)")
	person(`"groups":["shopping"],"realm_access":{"roles":["ops"]}`).must(login, "(admin)")
	person(`"email":"dev@example.com","email_verified":true`).must(login, "dev@example.com (viewer)")
	person(`"email":"Lead@Example.com","email_verified":true`).must(login, "(admin)")
	person(`"email":"dev@example.com","email_verified":false`).refused(login, "email_verified")
	person(`"email":"dev@example.com.example.org","email_verified":true`).refused(login, "no rule")
	person(`"_claim_names":{"groups":"src1"},"_claim_sources":{"src1":{"endpoint":"https://graph.example.com"}}`).refused(login, "the claim roles")
}
