package pages

import (
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/raftstore/state/statetest"
)

const hostile = `"'><xss onload=alert(1)></script>`

func TestHostileTextStaysText(t *testing.T) {
	c := newShop(t, hostile)
	c.session.Identity.Name = hostile
	respond(c, api.StatusPath, []api.Finding{{Check: hostile, Level: hostile, Detail: "`" + hostile + "`", Remedy: hostile}})
	routed := *c.store.View().Service("web")
	routed.ActiveRoutes = []ingress.Route{{Host: hostile, Redirect: hostile}}
	c.store.Put(&routed)
	name := url.PathEscape(hostile)
	// The content security policy would block these.
	inline := regexp.MustCompile(`<[^<>"]* (style|on\w+|hx-on\S*)=|<style|<script>`)
	for _, path := range []string{
		"/", "/stacks", "/stacks/" + name, "/stacks/" + name + "/history", "/releases", "/releases/" + name, "/releases/" + name + "/history",
		"/services", "/services?q=" + url.QueryEscape(hostile), "/services/web", "/services/web/logs", "/services/web/history",
		"/services/web/diff?from=1&to=2", "/nodes", "/nodes/n1", "/volumes", "/volumes/v1", "/networks",
		"/routes", "/audit", "/health", "/why/t2", "/failures", "/services/web/failures", "/tasks/t2", "/tasks/reaped",
	} {
		got := c.poll(path, "").expect(http.StatusOK, "&lt;xss").without("<xss", "ZgotmplZ")
		if found := inline.FindString(got.Body.String() + c.get(path).without("<xss").Body.String()); found != "" {
			t.Errorf("%s has an inline script or style: %s", path, found)
		}
	}
	c.get("/"+name).expect(http.StatusNotFound, "&lt;xss").without("<xss")
	c.post("/stacks/"+name+"x/rollback?to=0", nil).expect(http.StatusNotFound, "&lt;xss").without("<xss")
}

// This also finds a template that fails only for some objects, and a missing asset.
func TestLinksResolve(t *testing.T) {
	c := newShop(t, "shop/eu?#1")
	respond(c, "/shoal/v1/usage/services", []usage.ServiceUsage{})
	respond(c, "/shoal/v1/usage/nodes", []usage.NodeUsage{})
	respond(c, "/shoal/v1/usage/requests", usage.RequestLog{})
	respond(c, api.StatusPath, []api.Finding{})
	links := regexp.MustCompile(`(?:href|hx-get| src)="(/[^"]*)"`)
	seen := map[string]bool{"/": true, "/usage": true}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		if strings.HasPrefix(queue[0], "/static/") {
			w := httptest.NewRecorder()
			c.pages.Static().ServeHTTP(w, httptest.NewRequest(http.MethodGet, queue[0], nil))
			response{t, queue[0], w}.expect(http.StatusOK)
			continue
		}
		for _, match := range links.FindAllStringSubmatch(c.get(queue[0]).expect(http.StatusOK).Body.String(), -1) {
			if link := html.UnescapeString(match[1]); !seen[link] {
				seen[link], queue = true, append(queue, link)
			}
		}
	}
	for _, path := range []string{"/tasks/t1/terminal", "/services/report", "/releases/shop%2Feu%3F%231/diff?from=1&to=2", "/static/charts.js"} {
		if !seen[path] {
			t.Errorf("no page links to %s", path)
		}
	}
}

func TestEmptyStates(t *testing.T) {
	c := newCluster(t, statetest.New())
	for path, text := range map[string]string{
		"/": "Nothing is deployed yet", "/stacks": "No stacks", "/releases": "No releases", "/services": "No services", "/jobs": "No jobs",
		"/volumes": "No volumes", "/networks": "No networks", "/routes": "No routes",
		"/events": "No events", "/audit": "The audit log is empty", "/nodes?q=x": "No matches",
	} {
		c.get(path).expect(http.StatusOK, text).without("<table")
	}
}

func TestErrorStates(t *testing.T) {
	c := newShop(t, "shop")
	for _, e := range []struct {
		err    error
		status int
		title  string
	}{
		{errdefs.ErrPermissionDenied.WithMessage("viewers cannot do this"), http.StatusForbidden, "Permission denied"},
		{errdefs.ErrNotFound, http.StatusNotFound, "Not found"},
		{errors.New("The swarm does not have a leader. It's possible that"), http.StatusServiceUnavailable, "The cluster has no leader"},
		{errdefs.ErrUnavailable.WithMessage("not a manager"), http.StatusServiceUnavailable, "Not a manager."},
		{errors.New("disk failure"), http.StatusInternalServerError, "Disk failure."},
	} {
		c.failWith(e.err)
		for _, path := range []string{
			"/", "/stacks", "/stacks/shop", "/stacks/shop/history", "/releases", "/releases/shop", "/releases/shop/history", "/services", "/services/web",
			"/services/web/logs", "/services/web/history", "/tasks/t1/terminal", "/nodes", "/nodes/n1", "/volumes", "/volumes/v1", "/jobs", "/networks", "/events", "/audit",
		} {
			c.get(path).expect(e.status, e.title, `role="alert"`, `id="logout"`)
		}
		c.get("/why/web").expect(e.status, e.title)
		c.get("/services/web/chart").expect(e.status, `"message"`)
		c.post("/services/web/restart", nil).expect(e.status, e.title, `role="alert"`)
	}
}

func TestOutageKeepsTheLastContent(t *testing.T) {
	c := newShop(t, "shop")
	respond(c, api.StatusPath, []api.Finding{{Check: "leader", Level: api.Bad, Remedy: "run `shoal recover`"}})
	c.get("/nodes/n1").expect(http.StatusOK, "Waiting for the cluster")
	digest := c.get("/nodes").digest()
	c.failWith(errdefs.ErrUnavailable)
	got := c.poll("/nodes", digest).expect(http.StatusServiceUnavailable, "The cluster has no leader", "<code>shoal recover</code>", "<code>shoal status</code>")
	if target := got.Header().Get("HX-Retarget"); target != "#connection" {
		t.Errorf("the outage replaces %q", target)
	}
	c.setIntercept(nil)
	c.poll("/nodes", digest).expect(http.StatusNoContent)
}

func TestPollReturnsOnlyChanges(t *testing.T) {
	c := newShop(t, "shop")
	digest := c.get("/nodes").expect(http.StatusOK, "<html").without("drained").digest()
	c.poll("/nodes", digest).expect(http.StatusNoContent)
	c.store.Put(statetest.Node("n3", statetest.Drained))
	c.poll("/nodes", digest).expect(http.StatusOK, "drained").without("<html")
}

func TestListsArePagedAndFiltered(t *testing.T) {
	store := statetest.New()
	web, revision := statetest.Service("web", 120)
	store.Put(web, revision)
	for i := range 120 {
		node := fmt.Sprintf("n%03d", i)
		store.Put(statetest.Node(node), statetest.Task("t"+node, "web", i+1, node))
	}
	c := newCluster(t, store)
	for _, path := range []string{"/nodes", "/services/web"} {
		c.get(path).expect(http.StatusOK, "1–50 of 120", ">n049<", path+"?page=2").without(">n050<", "Previous")
		c.get(path+"?page=-3").expect(http.StatusOK, "1–50 of 120")
		c.get(path+"?page=99999999999999999999").expect(http.StatusOK, "101–120 of 120", ">n119<").without("Next")
	}
	c.get("/nodes?q=READY+n0&page=2").expect(http.StatusOK, "51–100 of 100", "page=1&amp;q=READY").without(">n100<")
	c.get("/").expect(http.StatusOK, `class="cells"`, "List all 120 nodes")
}

func TestOverviewShowsNodesAndTheirTasks(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/").expect(http.StatusOK, "<strong>1</strong> of 2 ready", ">web.1<").without(">web.2<")
	c.get("/volumes").expect(http.StatusOK, "3h ago", "never")
}

func TestSecretsAreHidden(t *testing.T) {
	c := newShop(t, "shop")
	secrets := []string{"password-of", "sensitive-value"}
	c.get("/services/web").expect(http.StatusOK, "DB_PASSWORD").without(secrets...)
	c.get("/services/web/diff?from=1&to=2").expect(http.StatusOK, "<del>    image: web:1</del><ins>    image: web:2</ins>", "DSN: (hidden)").without(secrets...)
	c.get("/releases/shop/diff?from=1&to=2").expect(http.StatusOK, "<del>11</del><ins>12</ins>", "(hidden)").without(secrets...)
	c.get("/services/web/diff?from=7&to=2").expect(http.StatusNotFound, "Revision 7 of web is not stored")

	c.pages = New(Config{}) // as a program without a Composer shows them
	c.get("/services/web/diff?from=1&to=2").expect(http.StatusOK, "<del>web:1</del><ins>web:2</ins>", "DSN=(hidden)").without(secrets...)
	c.get("/releases/shop/diff?from=1&to=2").expect(http.StatusOK, "<del>11</del><ins>12</ins>", "(hidden)").without(secrets...)
}

func TestPagesShowOnlyTheUsersStacks(t *testing.T) {
	c := newShop(t, "shop")
	c.setRights(access.Rights{Role: access.Viewer, Stacks: []string{"blog"}})
	for _, path := range []string{"/", "/services", "/nodes/n1", "/jobs"} {
		c.get(path).expect(http.StatusOK).without("/services/web", "/services/report")
	}
	c.get("/services/web").expect(http.StatusNotFound, "outside your stacks")
}

func TestLoginPage(t *testing.T) {
	login := func(form LoginForm) response {
		w := httptest.NewRecorder()
		New(Config{}).Login(w, http.StatusUnauthorized, form)
		return response{t, "login", w}
	}
	login(LoginForm{Error: hostile}).expect(http.StatusUnauthorized, `name="token"`, `role="alert"`).without("<xss")
	login(LoginForm{Ended: true, Next: "/nodes"}).expect(http.StatusUnauthorized, "Your session has ended", `value="/nodes"`)
	login(LoginForm{Local: true}).expect(http.StatusUnauthorized, "shoal ui").without("<form", `role="alert"`)
}

func TestOnlyStaticFilesNeedNoSession(t *testing.T) {
	p := New(Config{})
	serve := func(h http.Handler, path, etag string) response {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("If-None-Match", etag)
		h.ServeHTTP(w, r)
		return response{t, path, w}
	}
	serve(p, "/", "").expect(http.StatusUnauthorized)
	etag := serve(p.Static(), "/static/live.js", "").expect(http.StatusOK).Header().Get("ETag")
	serve(p.Static(), "/static/live.js", etag).expect(http.StatusNotModified)
	for _, path := range []string{"/static/", "/static/vendor", "/static/../templates/layout.html"} {
		serve(p.Static(), path, "").expect(http.StatusNotFound)
	}
}
