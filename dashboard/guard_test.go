package dashboard

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"shoal/api/access"
)

func TestHostCheck(t *testing.T) {
	f := newFixture(t)
	for host, allowed := range map[string]bool{
		"localhost": true, "LOCALHOST:1": true, "127.0.0.1:80": true, "[::1]:9443": true, "192.0.2.1": true,
		"ui.example.com": true, "UI.example.com.:9443": true,
		"": false, ":9443": false, "other.example": false, "localhost.other.example": false, "127.0.0.1.other.example:80": false,
	} {
		for _, path := range []string{"/login", "/static/app.js"} {
			r := request(http.MethodGet, path, nil)
			r.Host = host
			if w := f.send(nil, r); w.Code != map[bool]int{true: http.StatusOK, false: http.StatusMisdirectedRequest}[allowed] {
				t.Errorf("%s with Host %q: status %d", path, host, w.Code)
			}
		}
	}
}

func TestOriginCheck(t *testing.T) {
	f := newFixture(t)
	user := f.newUser("ada")
	for _, test := range []struct {
		name, method, origin, site, dest string
		want                             int
	}{
		{"own form", "POST", origin, "same-origin", "document", 200},
		{"no browser", "POST", "", "", "", 200},
		{"typed address", "GET", "", "none", "document", 200},
		{"link from another port", "GET", "", "same-site", "document", 200},
		{"other site", "POST", "https://other.example", "", "", 403},
		{"other port", "POST", "https://localhost:8080", "", "", 403},
		{"other scheme", "POST", "http://localhost:9443", "", "", 403},
		{"sandboxed page", "POST", "null", "", "", 403},
		{"form without Origin", "POST", "", "cross-site", "document", 403},
		{"fetch", "GET", "https://localhost:8080", "", "", 403},
		{"image", "GET", "", "same-site", "image", 403},
		{"frame", "GET", "", "same-site", "iframe", 403},
	} {
		r := request(test.method, "/", nil, "Origin", test.origin, "Sec-Fetch-Site", test.site, "Sec-Fetch-Dest", test.dest, "X-CSRF-Token", user.csrf)
		if w := f.send(user, r); w.Code != test.want {
			t.Errorf("%s: status %d, want %d", test.name, w.Code, test.want)
		}
	}
	token := f.createToken(access.Identity{Name: "bob"})
	expect(t, f.send(nil, loginRequest(token, "Origin", "https://other.example")), http.StatusForbidden, "other origins")
}

func TestCSRFCheck(t *testing.T) {
	f := newFixture(t)
	user, other := f.newUser("ada"), f.newUser("bob")
	for name, test := range map[string]struct {
		request *http.Request
		status  int
		text    string
	}{
		"header":          {request("POST", "/scale", url.Values{"replicas": {"3"}}, "X-CSRF-Token", user.csrf), 200, "page 3"},
		"field":           {request("POST", "/scale", url.Values{"replicas": {"3"}, "csrf": {user.csrf}}), 200, "page 3"},
		"missing":         {request("POST", "/scale", nil), 403, invalidCSRF},
		"another session": {request("POST", "/scale", nil, "X-CSRF-Token", other.csrf), 403, invalidCSRF},
		"in the URL":      {request("POST", "/scale?csrf="+user.csrf, nil), 403, invalidCSRF},
		"other method":    {request("DELETE", "/scale", nil), 403, invalidCSRF},
		"logout":          {request("POST", "/logout", nil), 403, invalidCSRF},
		"large form":      {request("POST", "/scale", url.Values{"csrf": {user.csrf}, "x": {strings.Repeat("x", maxFormBytes)}}), 400, "too large"},
	} {
		t.Run(name, func(t *testing.T) { expect(t, f.send(user, test.request), test.status, test.text) })
	}
}

func TestSecurityHeaders(t *testing.T) {
	const strict = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
		"form-action 'self'; frame-ancestors 'none'; base-uri 'none'"
	f := newFixture(t)
	user := f.newUser("ada")
	for path, policy := range map[string]string{
		"/": strict, "/login": strict, "/static/app.js": strict, "https://other.example/": strict, "/?next=/terminal": strict,
		"/tasks/1/terminal": strings.Replace(strict, "style-src 'self'", "style-src 'self' 'unsafe-inline'", 1),
	} {
		header := f.send(user, request(http.MethodGet, path, nil)).Header()
		for name, want := range map[string]string{
			"Content-Security-Policy": policy, "X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY", "Cache-Control": "no-store",
			"Referrer-Policy": "same-origin", "Cross-Origin-Resource-Policy": "same-origin", "Cross-Origin-Opener-Policy": "same-origin",
		} {
			if got := header.Get(name); got != want {
				t.Errorf("%s: %s is %q, want %q", path, name, got, want)
			}
		}
	}
}

func TestRequestsWithoutSession(t *testing.T) {
	f := newFixture(t)
	for _, test := range []struct {
		request *http.Request
		status  int
		header  string
		want    string
	}{
		{request("GET", "/services", nil), 303, "Location", "/login#/services"},
		{request("POST", "/services/web/scale", nil), 303, "Location", "/login"},
		{request("GET", "/", nil, "Cookie", "__Host-shoal-session-9443=guess"), 303, "Location", "/login"},
		{request("GET", "/services", nil, "HX-Request", "true"), 401, "HX-Redirect", "/login"},
		{request("GET", "/health", nil, "HX-Request", "true", "Referer", origin+"/nodes?q=a"), 401, "HX-Redirect", "/login#/nodes?q=a"},
		{request("GET", "/services", nil, "Sec-Fetch-Mode", "cors"), 401, "HX-Redirect", "/login"},
		{request("GET", "/stream/logs/web", nil), 401, "HX-Redirect", "/login"},
		{request("GET", "/stream/terminal/1", nil), 401, "HX-Redirect", "/login"},
	} {
		if w := f.send(nil, test.request); w.Code != test.status || w.Header().Get(test.header) != test.want {
			t.Errorf("%s %s: got %d %v, want %d with %s", test.request.Method, test.request.URL, w.Code, w.Header(), test.status, test.header)
		}
	}
}
