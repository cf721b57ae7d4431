package format

import (
	"testing"

	"shoal/api/ingress"
)

func TestRouteRowsSayWhichClientsAreAccepted(t *testing.T) {
	for text, want := range map[string]string{
		"a.test:80":                                 "",
		"api.internal:80":                           "(private clients)",
		"api.internal:80,method=GET":                "method=GET (private clients)",
		"api.internal:80,allow=0.0.0.0/0":           "(clients in 0.0.0.0/0)",
		"a.test:80,allow=10.0.0.0/8,allow=fd00::/8": "(clients in 2 subnets)",
	} {
		route, err := ingress.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := RouteRows([]ingress.RouteStatus{{Route: route.WithDefaultAccess()}})[0].Match; got != want {
			t.Errorf("the match of %s is %q, want %q", text, got, want)
		}
	}
}
