package proxy

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestHostAndPathConformance(t *testing.T) {
	// The requests that each route gets, as "[METHOD ]HOST/PATH[|HEADER...]". Those of "" get none.
	cases := map[string][]string{
		"a.shop.test":               {"a.shop.test/", "A.Shop.Test.:8080/x", "a.shop.test"},
		"b.shop.test/only":          {"b.shop.test/only"},
		"*.shop.test/w":             {"c.shop.test/w"},
		"*":                         {"shop.test/w", "x.c.shop.test/w", "[2001:db8::1]:80/"},
		"exact/foo,exact":           {"exact/foo", "exact/foo?x", "exact/%66oo"},
		"exact/dir/,exact":          {"exact/dir/"},
		"exact,exact":               {"exact/"},
		"prefix/foo":                {"prefix/foo", "prefix/foo/", "prefix/aaa/../foo", "prefix//foo"},
		"prefix/aaa":                {"prefix/aaa/ccc", "prefix/aaa/bbbxyz"},
		"prefix/aaa/bbb/":           {"prefix/aaa/bbb", "prefix/aaa/bbb/", "prefix/aaa/bbb/ccc/ddd"},
		"m/a":                       {"m/a/", "m/a/x|A:2"},
		"m/a,exact":                 {"m/a", "POST m/a|A:1"},
		"m/a/long":                  {"POST m/a/long|A:1"},
		"m/a,method=POST":           {"POST m/a/x|A:1|B:2"},
		"m/a,header=a:1":            {"m/a/x|A:1"},
		"m/a,header=a:1,header=b:2": {"m/a/x|A:1|B:2"},
		"": {
			"b.shop.test/w", "c.shop.test/", "exact/foo/", "exact/FOO", "exact/bar", "exact/dir", "prefix/FOO", "prefix/aaaccc", "prefix/",
		},
	}
	port, tab := application(t, echo), table()
	name := strings.NewReplacer(",", " ").Replace
	for route := range cases {
		if route != "" {
			tab.Services = append(tab.Services, service(name(route), port, route))
		}
	}
	p := start(t, tab)
	for route, requests := range cases {
		for _, request := range requests {
			parts := strings.Split(request, "|")
			at := strings.Index(request, " ") + 1
			w := call(p, parts[0][:at]+"http://"+parts[0][at:], parts[1:]...)
			equal(t, request, w.Header().Get("Service"), name(route))
			equal(t, request+" is not found", w.Code == 404, route == "")
		}
	}
}

// However an application reads the forwarded path, it is below the route that matched and no more specific one.
func FuzzMatchedIsForwarded(f *testing.F) {
	for seed := range strings.FieldsSeq(`/ /p/../a /p/%2e%2E/a /p/..%2fa /p/..;/a /p\..\a /p/%5c../a //a /a;x /;x/a /%2fa /a%2Fb
		/;x%2Fy/a /p/x%2Fy| /a/b/.. /a/./b /%61 /p/%252e%252e/a /s/../a /s/..%3b/a /s//x /s/x;y /a# /a%00 /a%3fb
		/x//a /a//b /x;y%2Fa /x/.%2Fa /a/.%2Fb /a/;x%2Fb /x/y;%2F..%2F..%2Fa /p//../a`) {
		f.Add(seed)
	}
	p := start(f, table(service("web", 1, "h", "h/a", "h/a/b", "h/p", "h/s,rewrite=/p")))
	parameters := regexp.MustCompile(`;[^/]*`)
	keep := func(s string) string { return s }
	strip := func(s string) string { return parameters.ReplaceAllString(s, "") }
	slashes := strings.NewReplacer(`\`, "/").Replace
	f.Fuzz(func(t *testing.T, target string) {
		u, err := url.ParseRequestURI(target)
		if err != nil {
			return
		}
		x := exchange{index: p.index.Load(), host: "h", in: &http.Request{URL: u, Header: http.Header{}}}
		status := x.findRoute()
		if status != 200 || !x.rewritePath() {
			return
		}
		out := x.in.Clone(t.Context())
		x.rewrite(&httputil.ProxyRequest{In: x.in, Out: out})
		sent, query, _ := strings.Cut(out.URL.RequestURI(), "?")
		equal(t, "query", query, u.RawQuery)
		prefixes := []string{"/a/b", "/a", "/p", "/s", ""}
		for _, decoded := range []string{must(url.PathUnescape(sent)), must(url.PathUnescape(strip(sent)))} {
			for _, read := range []func(string) string{keep, strip, slashes, func(s string) string { return strip(slashes(s)) }} {
				i := slices.IndexFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path.Clean(read(decoded))+"/", prefix+"/") })
				equal(t, "route of "+sent, prefixes[i], strings.Replace(x.route.Path, "/s", "/p", 1))
			}
		}
	})
}
