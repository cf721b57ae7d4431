package probe

import (
	"context"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/assignment"
)

func TestWarmUp(t *testing.T) {
	for name, test := range map[string]struct {
		response         assignment.Response
		lasts, portCheck time.Duration
		want             string
	}{
		"503 for a while":   {http.StatusServiceUnavailable, 20 * time.Second, 0, "20s: passed"},
		"maintenance page":  {http.StatusServiceUnavailable, time.Hour, 0, "1m0s: passed"},
		"longer port_check": {http.StatusServiceUnavailable, 3 * time.Minute, 10 * time.Minute, "3m0s: passed"},
		"other errors":      {http.StatusBadGateway, time.Hour, 0, "0s: passed"},
		"no response":       {assignment.NoResponse, time.Hour, 0, "0s: passed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			warmAt := time.Now().Add(test.lasts)
			check := PortCheck{Ports: []assignment.PortCheck{{Port: 80, Timeout: test.portCheck}}, WarmUp: []assignment.RouteRequest{{Port: 80, Path: "/"}}}
			check.Send = func(ctx context.Context, _ netip.Addr, _ assignment.RouteRequest) (assignment.Response, string) {
				if time.Now().After(warmAt) {
					return http.StatusOK, ""
				}
				if test.response == assignment.NoResponse {
					<-ctx.Done()
				}
				return test.response, ""
			}
			if got := (program{sockets: "0.0.0.0:80"}).run(t.Context(), check); got != test.want {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}
