package proxy

import (
	"fmt"
	"strings"
	"testing"
)

func responses(t *testing.T, p *Proxy, want map[string]string) {
	t.Helper()
	for request, response := range want {
		w := call(p, request)
		equal(t, request, strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Header().Get("Location"), w.Body)), response)
	}
}

func TestPathsReachTheTaskAsSent(t *testing.T) {
	const ambiguous = "400 the path is invalid or ambiguous"
	p := start(t, table(service("web", application(t, echo), "one", "two", "two/admin,allow=10.0.0.0/8", "merged,merge_slashes",
		"closed,allow=10.0.0.0/8", "closed/public")))
	want := map[string]string{
		"http://one//a/..%2Fb":           "200 //a/..%2Fb",
		"http://one/a//../b":             "200 /a/b",
		"http://merged/a//b":             "200 /a/b",
		"http://two//admin":              "403 Forbidden",
		"http://two//x/admin":            "200 /x/admin",
		"http://two/.%2Fadmin":           ambiguous,
		"http://two/;a%2Fadmin":          ambiguous,
		"http://two/x/..%2Fadmin":        ambiguous,
		"http://closed//public/a//b":     "200 /public/a/b",
		"http://closed/public/a//b":      "200 /public/a//b",
		"http://closed/public/..%2Fdata": ambiguous,
	}
	for path := range strings.FieldsSeq(`/bucket//key /unsafe/300x/https://img.test/a.jpg /login;next=%2Forders /k/a%3Bb%2Fc /repo/files/.%2Fa.md`) {
		want["http://one"+path] = "200 " + path
		want["http://two"+path] = "200 " + path
	}
	responses(t, p, want)
}

func TestMatchesOfOtherProxies(t *testing.T) {
	p := start(t, table(service("web", application(t, echo),
		"h", "h/admin,string_prefix,ignore_case,respond=403", "h/admin/open", "h/api/,string_prefix,strip", "h/Exact,exact,ignore_case,respond=410",
		"p,priority=50,respond=401", "p/low,priority=10", "p/high,priority=90", "p/own", "q,priority=1,respond=404", "q,priority=2")))
	responses(t, p, map[string]string{
		"http://h/admin.php": "403 Forbidden", "http://h/ADMINistrator/": "403 Forbidden", "http://h/%41dmin": "403 Forbidden",
		"http://h/adm": "200 /adm", "http://h/admin/open/a": "200 /admin/open/a", "http://h/admin/opened": "403 Forbidden",
		"http://h/api": "200 /api", "http://h/api/": "200 /", "http://h/api/a": "200 /a", "http://h/eXact": "410 Gone", "http://h/exact/": "200 /exact/",
		"http://p/low": "401 Unauthorized", "http://p/high": "200 /high", "http://p/own": "200 /own", "http://q/": "200 /",
	})
}

func TestOrderDecidesBetweenHeaders(t *testing.T) {
	port := application(t, echo)
	p := start(t, table(service("first", port, "h,header=Version:2"), service("second", port, "h,header=Color:blue,order=1")))
	equal(t, "service", call(p, "http://h/", "Color:blue", "Version:2").Header().Get("Service"), "first")
}

func TestPatterns(t *testing.T) {
	p := start(t, table(service("web", application(t, echo),
		`r,redirect_pattern=^(.*)/admin$ ${1}/admin/,redirect_pattern=^http://r/old(.*) $1 301`,
		`w,rewrite_pattern=^/a/(.*) /b/$1,rewrite_pattern=^/b/q(.*) /search?q=$1,rewrite_pattern=^/s(\..*) /static/$1`)))
	responses(t, p, map[string]string{
		"http://R/admin": "302 http://r/admin/", "POST http://r/admin": "307 http://r/admin/", "http://r/%61dmin": "302 http://r/admin/",
		"http://r/admin/": "200 /admin/", "http://r/old/a?b": "301 /a?b", "http://r/old//other.test": "301 /other.test",
		"http://w/a/x%2Fy?z": "200 /b/x%2Fy?z", "http://w//%61/x": "200 /b/x", "http://w/a/q1?z": "200 /search?q=1&z", "http://w/c": "200 /c",
		"http://w/s../etc": "400 the path is invalid or ambiguous",
	})
}
