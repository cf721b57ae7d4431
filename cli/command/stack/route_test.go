package stack

import (
	"testing"

	"shoal/api/ingress"
)

func TestRouteLineSaysWhoCanReachAPrivateName(t *testing.T) {
	for host, want := range map[string]string{
		"a.test":       "web is reachable at https://a.test\n",
		"api.internal": "web is reachable at https://api.internal from private addresses\n",
	} {
		route := ingress.Route{Host: host, Port: 80}.WithDefaultAccess()
		if got := routeLine(ingress.RouteStatus{Route: route, Service: "web", URL: "https://" + host}, ""); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
