package explain

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"shoal/api/ingress"
)

func TestHostThatRefusesRequestsIsNotServing(t *testing.T) {
	site := ingress.Route{Host: "a.test", Port: 80}
	for want, r := range map[string]ingress.RouteStatus{
		"serving: ":                             {Route: site},
		"degraded: a.test gets the status 403":  {Route: site.Refusal(http.StatusForbidden)},
		"degraded: the host is in maintenance:": {Route: site, Maintenance: true},
	} {
		why := Host(ingress.Status{Routes: []ingress.RouteStatus{r}, Nodes: []ingress.NodeStatus{{Serving: true}}}, site.Host)
		if got := why.State + ": " + why.Cause; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHostSaysWhoGets403FromAPrivateName(t *testing.T) {
	for host, isSaid := range map[string]bool{"api.internal": true, "a.test": false} {
		route := ingress.RouteStatus{Route: ingress.Route{Host: host, Port: 80}.WithDefaultAccess()}
		why := Host(ingress.Status{Routes: []ingress.RouteStatus{route}, Nodes: []ingress.NodeStatus{{Serving: true}}}, host)
		if got := strings.Contains(strings.Join(why.Evidence, "\n"), "responds to public addresses with 403"); got != isSaid || why.State != "serving" {
			t.Errorf("%s is %s: %q", host, why.State, why.Evidence)
		}
	}
}

func TestHostShowsAnAllowList(t *testing.T) {
	route := ingress.Route{Host: "a.test", Port: 80, Allow: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	why := Host(ingress.Status{Routes: []ingress.RouteStatus{{Route: route, URL: "https://a.test"}}}, route.Host)
	if !slices.Contains(why.Evidence, "https://a.test responds with 403 to clients outside [192.0.2.0/24]") {
		t.Errorf("got %q", why.Evidence)
	}
}
