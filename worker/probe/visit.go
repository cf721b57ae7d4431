package probe

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

// visit is a request for a route with the redirects that follow it. It keeps cookies, because
// some applications set one and redirect to the same URL.
type visit struct {
	assignment.RouteRequest
	routes  func(host string) []ingress.Route
	cookies http.CookieJar
	public  *url.URL // as a visitor sees it
	target  url.URL  // the path and the query that the task gets
}

func newVisit(r assignment.RouteRequest, routes func(string) []ingress.Route) *visit {
	cookies, _ := cookiejar.New(nil) // it never fails
	v := &visit{RouteRequest: r, routes: routes, cookies: cookies, target: url.URL{Path: r.Path}}
	v.public = &url.URL{Scheme: "http", Host: r.Host, Path: r.Path}
	if r.Scope != nil {
		v.public.Path = cmp.Or(r.Scope.Prefix, "/")
		if r.Scope.Secure {
			v.public.Scheme = "https"
		}
	}
	return v
}

func (v *visit) request(addr netip.Addr) *http.Request {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	header := http.Header{
		"User-Agent": {assignment.RouteCheckName}, "Accept": {"*/*"}, "Accept-Language": {"en"}, "X-Request-Id": {hex.EncodeToString(id[:])},
	}
	for _, h := range v.Headers {
		header.Set(h.Name, h.Value)
		if h.Value == "" {
			header.Del(h.Name)
		}
	}
	v.public.Host = cmp.Or(v.public.Host, addr.String())
	target := v.target
	target.Host = cmp.Or(header.Get("Host"), v.public.Host)
	target.Scheme = "http"
	if v.Protocol == ingress.HTTPS {
		target.Scheme = "https"
	}
	request := &http.Request{Method: http.MethodGet, URL: &target, Header: header}
	for _, cookie := range v.cookies.Cookies(v.public) {
		request.AddCookie(cookie)
	}
	return request
}

// follow moves to the target of a redirect, and reports false if there is none within the route.
func (v *visit) follow(response *http.Response) bool {
	redirects := []int{http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect}
	location := response.Header.Get("Location")
	if v.Scope == nil || location == "" || !slices.Contains(redirects, response.StatusCode) {
		return false
	}
	next, err := v.public.Parse(location)
	if err != nil {
		return false
	}
	next.Path = cmp.Or(next.Path, "/")
	if !v.hasSameOrigin(next) || !v.ownsPath(next.Path) {
		return false
	}
	v.cookies.SetCookies(v.public, response.Cookies())
	v.public.Path = next.Path
	v.public.RawQuery = next.RawQuery
	rest := strings.TrimPrefix(next.Path, strings.TrimSuffix(v.Scope.Prefix, "/"))
	v.target = url.URL{Path: cmp.Or(strings.TrimSuffix(v.Path, "/")+rest, "/"), RawQuery: next.RawQuery}
	return true
}

// hasSameOrigin accepts plain HTTP on a route with TLS, because the proxy redirects it to the same URL with HTTPS.
func (v *visit) hasSameOrigin(next *url.URL) bool {
	hasScheme := next.Scheme == v.public.Scheme || next.Scheme == "http"
	hasUsualPort := slices.Contains([]string{"", "80", "443"}, next.Port())
	return hasScheme && hasUsualPort && strings.EqualFold(next.Hostname(), v.public.Hostname())
}

// ownsPath is false if a more specific route, perhaps of another service, takes the path.
func (v *visit) ownsPath(path string) bool {
	if !covers(ingress.Route{Path: v.Scope.Prefix, Exact: v.Scope.Exact}, path) {
		return false
	}
	takes := func(r ingress.Route) bool {
		isMoreSpecific := len(r.Path) > len(v.Scope.Prefix) || r.Exact && !v.Scope.Exact
		return isMoreSpecific && covers(r, path)
	}
	return v.routes == nil || !slices.ContainsFunc(v.routes(v.Scope.Host), takes)
}

func covers(r ingress.Route, path string) bool {
	rest, hasPrefix := strings.CutPrefix(path, r.Path)
	if r.Exact || rest == "" {
		return hasPrefix && rest == ""
	}
	return hasPrefix && (r.StringPrefix || strings.HasSuffix(r.Path, "/") || rest[0] == '/')
}
