package query

import (
	"strings"
	"testing"

	"shoal/api/ingress"
)

func TestAdviceForAnUnreachablePort(t *testing.T) {
	reports := []ingress.Report{{Services: map[string]ingress.Traffic{"web": {Unreachable: map[uint16]string{80: "i/o timeout"}}}}}
	for brokenPath, want := range map[string]string{
		"":                "make it listen on 0.0.0.0",
		"traffic is lost": `traffic is lost; see "shoal problems"`,
	} {
		status := ingress.RouteStatus{Port: 80, ServiceID: "web", Ready: 1}
		addTraffic(&status, reports, brokenPath)
		if len(status.Problems) != 1 || !strings.HasSuffix(status.Problems[0], want) {
			t.Errorf("got %q, want %q", status.Problems, want)
		}
	}
}
