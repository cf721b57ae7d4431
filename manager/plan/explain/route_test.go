package explain

import (
	"net/http"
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
