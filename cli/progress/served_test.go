package progress

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
)

// cluster has a routed service and another one.
type cluster struct {
	verdict *api.Verdict
	err     error
}

func (cluster) ListServices(context.Context, swarm.ServiceListOptions) ([]api.Service, error) {
	services := make([]api.Service, 2)
	services[0].ID = "web"
	services[0].Spec.Routes = []ingress.Route{{Host: "shop.test", Port: 80}}
	return services, nil
}

func (c cluster) InspectStack(context.Context, string) (stackspec.Stack, error) {
	return stackspec.Stack{Services: []stackspec.Progress{{ID: "web", Name: "shop_web", Verdict: c.verdict}}}, c.err
}

func TestCheckWarnsOfVerdictsAndErrors(t *testing.T) {
	for name, c := range map[string]struct {
		cluster cluster
		want    string
	}{
		"no verdict":  {},
		"a warning":   {cluster{verdict: &api.Verdict{Warning: "it fails requests"}}, "shop_web runs, but it fails requests"},
		"rolled back": {cluster{verdict: &api.Verdict{Warning: "it fails requests", RolledBack: true}}, ""},
		"an error":    {cluster{err: errors.New("no leader")}, "cannot tell whether stack shop serves its requests: no leader"},
	} {
		routed, warnings := CheckServed(t.Context(), c.cluster, "shop")
		got := strings.Join(warnings, "\n")
		if !slices.Equal(routed, []string{"web"}) || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q and %q", name, routed, warnings)
		}
	}
}
