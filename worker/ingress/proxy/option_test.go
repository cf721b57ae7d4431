package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

func TestForwardAuth(t *testing.T) {
	var asked atomic.Pointer[http.Request]
	auth := service("sso", application(t, func(w http.ResponseWriter, r *http.Request) {
		asked.Store(r)
		switch r.Header.Get("Cookie") {
		case "user":
			w.Header().Set("Remote-User", "ann")
			w.Header().Set("Private", "token")
			w.Header().Set("Set-Cookie", "renewed")
		case "login":
			http.Redirect(w, r, "https://login/", http.StatusFound)
		case "crash":
			http.Error(w, "stack trace", http.StatusInternalServerError)
		default:
			http.Error(w, "who?", http.StatusUnauthorized)
		}
	}), "login")
	const options = ",forward_auth=SSO/verify?v=1,forward_auth_header=remote-user,forward_auth_header=Remote-Groups"
	web := service("web", application(t, echo), "h"+options, "signin,forward_auth_signin=/start"+options, "port,forward_auth=sso:1")
	p := start(t, table(web, auth))

	w := call(p, "POST http://H./a//%62?c body", "Cookie:user", "Remote-User:root", "Remote_User:root", "Remote-Groups:admins",
		"Connection:Remote-User", "X-Forwarded-Uri:/public", "X-Original-URL:/public")
	equal(t, "response", w.Body.String(), "/a/%62?cbody")
	for name, want := range map[string]string{"Got-Remote-User": "ann", "Got-Remote_user": "", "Got-Remote-Groups": "", "Got-Private": "", "Set-Cookie": "renewed"} {
		equal(t, name, strings.Join(w.Header().Values(name), "|"), want)
	}
	r := asked.Load()
	equal(t, "question", fmt.Sprint(r.Method, " ", r.Host, r.RequestURI, " ", r.ContentLength), "GET h/verify?v=1 0")
	for name, want := range map[string]string{
		"X-Forwarded-Method": "POST", "X-Forwarded-Host": "h", "X-Forwarded-Uri": "/a/b?c", "X-Forwarded-Proto": "http",
		"X-Forwarded-For": "192.0.2.1", "X-Original-Url": "http://h/a/b?c", "Remote-Groups": "",
	} {
		equal(t, name, strings.Join(r.Header.Values(name), "|"), want)
	}
	equal(t, "login", call(p, "http://h/", "Cookie:login").Header().Get("Location"), "https://login/")
	equal(t, "failure", call(p, "http://h/", "Cookie:crash").Body.String(), "Bad Gateway\n")
	responses(t, p, map[string]string{
		"http://h/": "401 who?", "http://signin/a?b": "302 /start?rd=http%3A%2F%2Fsignin%2Fa%3Fb", "http://port/": "503 Service Unavailable",
		"http://h/public/..%2Fadmin": "400 the path is invalid or ambiguous",
	})
	equal(t, "in flight", p.Report().Services["sso"].InFlight, 0)

	auth.Tasks = nil
	for _, tab := range []Table{table(web, auth), table(web)} {
		p.Set(tab)
		equal(t, "without the service", call(p, "http://h/", "Cookie:user").Code, 503)
	}
}

func TestRateLimit(t *testing.T) {
	tab := table(service("web", application(t, echo), "h,rate_limit=1/h,burst=2", "other,rate_limit=1/h"))
	p := start(t, tab)
	for _, want := range []int{200, 200, 429} {
		p.Set(tab)
		equal(t, "status", call(p, "http://h/").Code, want)
	}
	equal(t, "Retry-After", call(p, "http://h/", "X-Forwarded-For:10.0.0.1").Header().Get("Retry-After"), "3600")
	equal(t, "another route", call(p, "http://other/").Code, 200)
}

func TestRateGroup(t *testing.T) {
	const limit = ",rate_limit=2/h,rate_group=g"
	port := application(t, echo)
	web := service("web", port, "a"+limit, "b"+limit, "loose,rate_limit=9/s,rate_group=g")
	api := service("api", port, "c"+limit)
	web.Stack = "shop"
	api.Stack = "shop"
	tab := table(web, api, service("blog", port, "foreign"+limit))
	p := start(t, tab)
	for _, step := range []struct {
		host string
		want int
	}{{"a", 200}, {"c", 200}, {"b", 429}, {"loose", 200}, {"a", 429}, {"foreign", 200}} {
		p.Set(tab)
		equal(t, step.host, call(p, "http://"+step.host+"/").Code, step.want)
	}
}

func TestRateLimiterKeepsItsRateAndMemory(t *testing.T) {
	var l rateLimiter
	rate := ingress.Rate{Requests: 10, Period: time.Second}
	began := time.Now()
	admitted := 0
	for ms := range 10_000 {
		if l.take(rateKey{}, rate, 0, began.Add(time.Duration(ms)*time.Millisecond)) == 0 {
			admitted++
		}
	}
	equal(t, "requests in 10 s", admitted, 10+99)

	slow := ingress.Rate{Requests: 1, Period: time.Hour}
	persistent := rateKey{scope: rateScope{route: &routeOutcomes{}}}
	l.take(persistent, slow, 0, began)
	for i := range 5 * maxRateClients {
		l.take(rateKey{client: clientNetwork(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}))}, slow, 0, began)
		if i%1000 == 0 && l.take(persistent, slow, 0, began) == 0 {
			t.Fatal("other clients have displaced an active one")
		}
	}
	equal(t, "bounded", len(l.recent)+len(l.older) <= 2*maxRateClients, true)
}

func TestBuffer(t *testing.T) {
	var arrived atomic.Int32
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, r.ContentLength, n)
	})
	p := start(t, table(service("web", port, "h,buffer,max_body=3M")))
	dir := t.TempDir()
	p.spool.tempFile = func() (*os.File, error) { return os.CreateTemp(dir, "") }
	onDisk := func() int64 {
		p.spool.mu.Lock()
		defer p.spool.mu.Unlock()
		return p.spool.disk
	}
	addr := listen(p, false)
	for _, http2 := range []bool{false, true} {
		arrived.Store(0)
		client := clientOf(t, addr, http2)
		body, upload := io.Pipe()
		result := make(chan string)
		go func() { result <- outcome(client.Post("http://h/", "", body)) }()
		must(upload.Write(make([]byte, 2<<20)))
		eventually(t, "the upload to reach the disk", func() bool { return onDisk() > 0 })
		equal(t, "requests at the task", arrived.Load(), 0)
		upload.Close()
		equal(t, "response", <-result, "200 2097152 2097152")
		eventually(t, "the release", func() bool { return onDisk()+p.spool.memory.Load() == 0 })
	}
	equal(t, "too large", call(p, "POST http://h/ "+strings.Repeat("x", 4<<20)).Code, 413)
	p.spool.memory.Add(maxSpoolMemory)
	equal(t, "without memory", call(p, "POST http://h/ abc").Body.String(), "3 3")
	equal(t, "another stack takes all", p.spool.addDisk("other", maxSpoolDisk), false)
	equal(t, "another stack takes its share", p.spool.addDisk("other", maxStackDisk), true)
	equal(t, "beside that stack", call(p, "POST http://h/ abc").Code, 200)
	p.spool.addDisk("third", maxSpoolDisk-maxStackDisk)
	equal(t, "without room", call(p, "POST http://h/ abc").Code, 503)
	equal(t, "without a body", call(p, "http://h/").Code, 200)
}

func TestCORS(t *testing.T) {
	p := start(t, table(service("web", application(t, echo),
		"h,basic_auth=missing,cors_origin=https://*.a.test,cors_method=*,cors_header=X-A,cors_credentials,cors_max_age=1m", "any,cors_origin=*")))
	headers := func(line string, sent ...string) string {
		w := call(p, line, sent...)
		got := []string{fmt.Sprint(w.Code)}
		for _, name := range []string{"Allow-Origin", "Allow-Credentials", "Allow-Methods", "Allow-Headers", "Max-Age"} {
			got = append(got, w.Header()["Access-Control-"+name]...)
		}
		return strings.Join(got, " ")
	}
	const asks = "Access-Control-Request-Method:PUT"
	equal(t, "preflight", headers("OPTIONS http://h/", "Origin:https://b.a.test", asks), "204 https://b.a.test true PUT X-A 60")
	for _, origin := range []string{"http://b.a.test", "https://b.a.test.evil.test", "https://a.test", "null"} {
		equal(t, origin, headers("OPTIONS http://h/", "Origin:"+origin, asks), "204")
	}
	equal(t, "not a preflight", headers("OPTIONS http://h/", "Origin:https://b.a.test"), "503 https://b.a.test true")
	equal(t, "any origin", headers("http://any/", "Origin:https://b.test"), "200 *")
}

func TestErrorPagesAndMaintenance(t *testing.T) {
	port := application(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "from the task", http.StatusNotFound) })
	down := service("down", 1, "down,error_pages=gateway", "plain")
	down.Tasks = nil
	tab := table(down, service("web", port, "h,error_pages=4xx:missing,error_pages=maintenance:later", "h/lan,allow=10.0.0.0/8", "other"))
	tab.Credentials = map[string]assignment.Credential{}
	for _, name := range []string{"gateway", "missing", "later"} {
		tab.Credentials[ingress.ConfigKey(name)] = assignment.Credential{Data: []byte("<p>" + name)}
	}
	p := start(t, tab)
	responses(t, p, map[string]string{"http://down/": "503 <p>gateway", "http://plain/": "503 Service Unavailable", "http://h/": "404 from the task"})
	w := call(p, "http://h/", "Accept:text/html,*/*")
	equal(t, "page for a browser", fmt.Sprint(w.Code, " ", w.Header().Get("Content-Type"), w.Body), "404 "+htmlType+"<p>missing")

	before := p.Report().Services["web"].Routes["h"]
	tab.Maintenance = []ingress.Maintenance{{Host: "h"}, {Host: "plain"}, {Host: "other", Allow: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}}}
	p.Set(tab)
	responses(t, p, map[string]string{
		"http://h/": "503 <p>later", "http://h/lan": "403 Forbidden", "http://other/": "404 from the task",
		"http://plain/": "503 This site is down for maintenance. Please try again later.", "http://h" + ingress.HealthPath: "200 ok",
	})
	equal(t, "outcomes", p.Report().Services["web"].Routes["h"], before)
}

func TestCanaryIsSelected(t *testing.T) {
	s := service("web", application(t, echo), "h,canary_header=x-canary:always,canary_cookie=beta:1")
	s.Tasks = []Task{stable(task("old")), candidate(task("new"))}
	p := start(t, table(s))
	for header, revision := range map[string]uint64{"X-Canary:always": 2, "Cookie:a=b; beta=1": 2, "X-Canary:never": 1, "Cookie:beta=0": 1} {
		call(p, "http://h/", header)
		equal(t, header, failures(p)[revision], "0/1")
	}
	s.Tasks = s.Tasks[:1]
	p.Set(table(s))
	equal(t, "without an update", call(p, "http://h/", "X-Canary:always").Code, 200)
}

func TestAddedHeaders(t *testing.T) {
	p := start(t, table(service("web", application(t, echo), "h,add_header=A:2,add_response_header=Got-A:3")))
	equal(t, "values", strings.Join(call(p, "http://h/", "A:1").Header().Values("Got-A"), ","), "1,2,3")
}

func TestDrainingHolderAsksClientsToReconnect(t *testing.T) {
	tab := table(service("web", application(t, echo), "h"))
	p := start(t, tab)
	client := clientOf(t, listen(p, false), false)
	tab.Draining = true
	for floating, want := range map[string]bool{"192.0.2.100": false, "127.0.0.1": true} {
		tab.Settings.FloatingAddr = netip.MustParseAddr(floating)
		p.Set(tab)
		res := must(client.Get("http://h/"))
		equal(t, floating, outcome(res, nil), "200 /")
		equal(t, "closes with the address "+floating, res.Close, want)
	}
}

func TestDrainingHolderClosesIdleConnections(t *testing.T) {
	tab := table(service("web", application(t, echo), "h"))
	tab.Settings.FloatingAddr = netip.MustParseAddr("127.0.0.1")
	p := start(t, tab)
	client := clientOf(t, listen(p, false), false)
	equal(t, "before", outcome(client.Get("http://h/")), "200 /")
	equal(t, "connections", p.clients.total.Load(), 1)
	tab.Draining = true
	p.Set(tab)
	eventually(t, "the end of the idle connection", func() bool { return p.clients.total.Load() == 0 })
	equal(t, "afterwards", outcome(client.Get("http://h/")), "200 /")
}

func TestPublicPortAndConnectionTimeout(t *testing.T) {
	tab := table(service("web", 1, "s,tls=auto"))
	tab.Settings = ingress.Settings{HTTPSPort: 8443, PublicHTTPSPort: 443}
	responses(t, start(t, tab), map[string]string{"http://s/a": "308 https://s/a"})
	equal(t, "a timeout while connecting", isTimeout(dialError{os.ErrDeadlineExceeded}), true)
}
