package relay

import (
	"net/http"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/route"
	"shoal/manager/authz"
)

func TestEveryRelayedRouteKeepsItsCaller(t *testing.T) {
	p := newPair(t)
	for _, rt := range route.For(route.Engine) {
		if !strings.Contains(rt.Pattern, "{id}") {
			continue
		}
		method, path := rt.Split()
		path = strings.Replace(path, "{id}", "task", 1)
		if _, _, ok := Carries(method, path); !ok {
			t.Errorf("%s is not relayed", rt.Pattern)
		}
		p.seen.Store(authz.Caller{})
		p.do(method, path, strings.NewReader(`{"Detach":true}`))
		if got := p.seen.Load(); got != (authz.Caller{Role: route.Client, Name: "alice", Description: "client alice"}) {
			t.Errorf("%s: the node saw %#v", rt.Pattern, got)
		}
	}
}

func TestDemotedManagerIsUnavailable(t *testing.T) {
	p := newPair(t)
	if status, text := p.do(http.MethodGet, "/images/json", nil); status != http.StatusForbidden {
		t.Errorf("a call that no node accepts: %d %s", status, text)
	}
	p.demoted.Store(true)
	for _, call := range []string{"GET /containers/task/json", "POST /containers/task/attach"} { // a proxy and a stream
		method, path, _ := strings.Cut(call, " ")
		status, text := p.do(method, path, nil)
		if status != http.StatusServiceUnavailable || !strings.Contains(text, "retry on another manager") {
			t.Errorf("%s: %d %s", call, status, text)
		}
	}
	target := p.target
	target.Path = "/containers/task/logs"
	if _, err := p.caller.Open(t.Context(), target); !errdefs.IsUnavailable(err) {
		t.Errorf("open the logs: %v", err)
	}
}
