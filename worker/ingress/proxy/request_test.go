package proxy

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

func TestResponses(t *testing.T) {
	tab := table(service("web", application(t, echo), "h", "h/admin,allow=10.0.0.0/8", "h/lan,allow=192.0.2.0/24", "h/v1,strip",
		"h/é,rewrite=/ü/", "h/e/,exact,rewrite=/f", "h/old,redirect=/,redirect_code=302", "www,redirect=https://h", "h/small,max_body=3",
		"s,tls=auto", "s/both,tls=auto,allow_http", "i,tls=internal"))
	tab.Thumbprint = "thumb"
	p := start(t, tab)
	const challenge = ingress.ChallengePath
	for request, want := range map[string]string{
		"http://h/a?b=1;c=%":           "200 /a?b=1;c=%",
		"http://h/q/%2F/a|b;v=1":       "200 /q/%2F/a%7Cb;v=1",
		"http://h/a/%2e%2e//b/.":       "200 /b/",
		"http://h/pub/../admin":        "403 Forbidden",
		"http://h/pub/..;/admin":       "400 the path is invalid or ambiguous",
		"http://h/admin%2Fx":           "400 the path is invalid or ambiguous",
		"http://h/lan":                 "200 /lan",
		"http://h/v1":                  "200 /",
		"http://h/%761/a%2Fb/":         "200 /a%2Fb/",
		"http://h/%C3%A9/a":            "200 /%C3%BC/a",
		"http://h/e/":                  "200 /f",
		"http://h/old//other.test":     "302 /other.test",
		`http://h/old/\other.test`:     "302 /%5Cother.test",
		"http://www/a?b":               "308 https://h/a?b",
		"POST http://h/small 123":      "200 /small123",
		"POST http://h/small 1234":     "413 Request Entity Too Large",
		"http://s:80/a?b":              "308 https://s/a?b",
		"https://s/a":                  "200 /a",
		"http://s/both":                "200 /both",
		"http://s" + challenge + "a-_": "200 a-_.thumb",
		"http://s" + challenge + "a.b": "308 https://s" + challenge + "a.b",
		"http://i" + challenge + "a":   "308 https://i" + challenge + "a",
		"http://h" + challenge + "a":   "200 " + challenge + "a",
		"http://x/.shoal/health":       "200 ok",
	} {
		w := call(p, request)
		equal(t, request, strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Header().Get("Location"), w.Body)), want)
	}
	tab.Draining, tab.Settings.HTTPSPort = true, 8443
	p.Set(tab)
	equal(t, "health while draining", call(p, ingress.HealthPath).Code, 503)
	equal(t, "redirect", call(p, "http://s:8080/", "X-Forwarded-Proto:https").Header().Get("Location"), "https://s:8443/")
}

func TestHeaders(t *testing.T) {
	tab := table(service("web", application(t, echo), "h/v1,strip,set_header=A:1,set_header=B:,set_header=Host:inner,response_header=Got-C:",
		"s,tls=auto,allow=10.0.0.0/8"))
	p := start(t, tab)
	check := func(want map[string]string) {
		t.Helper()
		w := call(p, "http://h/v1", "A:0", "B:0", "C:0", "Connection:A,Upgrade", "Upgrade:h2c", "X-Forwarded-For:10.0.0.1, 10.0.0.2",
			"X-Forwarded-Proto:https", "X-Forwarded-Port:1", "X-Forwarded-Prefix:/p", "X-Real-IP:10.0.0.3", "X_Real_IP:1", "Forwarded:for=x")
		for name, value := range want {
			equal(t, name, strings.Join(w.Header().Values("Got-"+name), "|"), value)
		}
	}
	check(map[string]string{
		"A": "1", "B": "", "C": "", "Host": "inner", "Upgrade": "", "X-Forwarded-For": "192.0.2.1", "X-Real-IP": "192.0.2.1", "X_Real_IP": "",
		"X-Forwarded-Proto": "http", "X-Forwarded-Port": "80", "X-Forwarded-Prefix": "/v1", "X-Forwarded-Host": "h", "Forwarded": "",
	})
	equal(t, "untrusted peer", call(p, "https://s/", "X-Forwarded-For:10.0.0.1").Code, 403)
	tab.Settings.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	p.Set(tab)
	check(map[string]string{
		"X-Forwarded-For": "10.0.0.1, 10.0.0.2, 192.0.2.1", "X-Real-IP": "10.0.0.2", "X-Forwarded-Proto": "https", "X-Forwarded-Prefix": "/p/v1",
	})
	for hops, want := range map[string]int{"10.0.0.1:5, 192.0.2.7": 200, "10.0.0.1, 198.51.100.1": 403, "10.0.0.1, unknown": 403} {
		equal(t, hops, call(p, "http://s/", "X-Forwarded-Proto:https", "X-Forwarded-For:"+hops).Code, want)
	}
}

func TestBasicAuth(t *testing.T) {
	tab := table(service("web", application(t, echo), "h,basic_auth=users"))
	p := start(t, tab)
	login := func(text string) int {
		return call(p, "http://h/", "Authorization:Basic "+base64.StdEncoding.EncodeToString([]byte(text))).Code
	}
	setHash := func(hash []byte) {
		tab.Credentials = map[string]assignment.Credential{"secret/users": {Data: append([]byte("ann:"), hash...)}}
		p.Set(tab)
	}
	equal(t, "missing secret", login("ann:one"), 503)
	equal(t, "problem", p.Report().Problems[0],
		"route h refuses all requests, because secret/users is missing: create it with 'shoal secret create'")
	setHash([]byte("one"))
	equal(t, "invalid secret", login("ann:one"), 503)
	setHash(must(bcrypt.GenerateFromPassword([]byte("one"), bcrypt.MinCost)))
	equal(t, "problems", len(p.Report().Problems), 0)
	equal(t, "no password", call(p, "http://h/").Code, 401)
	equal(t, "correct", login("ann:one"), 200)
	equal(t, "wrong", login("ann:two"), 401)
	equal(t, "unknown user", login("bob:one"), 401)

	p.Set(tab)
	p.passwords.queued.Store(maxPasswordQueue)
	equal(t, "cached, with a full queue", login("ann:one"), 200)
	equal(t, "not cached, with a full queue", login("ann:two"), 429)
	p.passwords.queued.Store(0)

	setHash(must(bcrypt.GenerateFromPassword([]byte("two"), bcrypt.MinCost)))
	equal(t, "old password", login("ann:one"), 401)
	eventually(t, "the limit of wrong passwords", func() bool { return login("ann:one") == 429 })
}

func TestCertificates(t *testing.T) {
	chain, key := keyPair("own")
	_, otherKey := keyPair("other")
	tab := table(service("web", 1, "a.test,tls=auto", "*.test,tls=internal", "pending,tls=auto", "127.0.0.1,tls=internal",
		"own,tls_secret=chain,key_secret=key", "bad,tls_secret=chain,key_secret=other"))
	tab.Credentials = map[string]assignment.Credential{
		"certificate/a.test": {Data: bundle("first")}, "certificate/*.test": {Data: bundle("wild")},
		"certificate/127.0.0.1": {Data: bundle("ip")},
		"secret/chain":          {Data: chain}, "secret/key": {Data: key}, "secret/other": {Data: otherKey},
	}
	p := start(t, tab)
	addr := listen(p, true)
	served := func(name string) string {
		conn, err := tls.Dial("tcp", addr, &tls.Config{ServerName: name, InsecureSkipVerify: true})
		if err != nil {
			return "none"
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	}
	for name, want := range map[string]string{"A.test": "first", "b.test": "wild", "own": "own", "": "ip", "bad": "none", "pending": "none"} {
		equal(t, name, served(name), want)
	}
	parsed := p.index.Load().hosts["own"].certificate
	tab.Credentials["certificate/a.test"] = assignment.Credential{Data: bundle("renewed")}
	p.Set(tab)
	equal(t, "after a renewal", served("a.test"), "renewed")
	equal(t, "unchanged certificate is reused", p.index.Load().hosts["own"].certificate == parsed, true)
	if got := p.Report().Problems; len(got) != 1 || !strings.Contains(got[0], "does not match") {
		t.Errorf("problems: %q", got)
	}
}

func TestAccessLog(t *testing.T) {
	var log strings.Builder
	p, tab := New(Config{AccessLog: &log}), table(service("web", application(t, echo), "h"))
	for _, tab.Settings.AccessLog = range []bool{false, true} {
		p.Set(tab)
		call(p, "http://secret:secret@h/a;secret?secret", "Authorization:secret", "Cookie:secret", "Referer:secret")
	}
	for text, want := range map[string]int{"\n": 1, "secret": 0, `"path":"/a"`: 1, `"status":200`: 1, `"task":"web.1"`: 1, `"192.0.2.1"`: 1} {
		equal(t, text, strings.Count(log.String(), text), want)
	}
}
