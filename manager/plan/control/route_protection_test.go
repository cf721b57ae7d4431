package control

import (
	"testing"

	"shoal/api/ingress"
	"shoal/raftstore/state"
)

func TestOnlyANarrowerRouteEndsTheLossOfAnAllowList(t *testing.T) {
	withRoute := func(options string) *state.Service {
		r, err := ingress.Parse("a.test:80," + options)
		if err != nil {
			t.Fatal(err)
		}
		return &state.Service{ActiveRoutes: []ingress.Route{r}, LostProtections: []state.LostProtection{{Changed: r.Match(), Open: r.Match()}}}
	}
	for options, want := range map[string]int{"allow=10.0.0.0/8,compress": 1, "allow=10.0.0.0/24": 0, "allow=10.0.0.0/8,basic_auth=users": 0} {
		if got := remainingLosses(withRoute("allow=10.0.0.0/8"), withRoute(options)); len(got) != want {
			t.Errorf("%s: %d losses remain, want %d", options, len(got), want)
		}
	}
}
