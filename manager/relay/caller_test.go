package relay

import (
	"strings"
	"testing"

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
