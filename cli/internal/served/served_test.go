package served

import (
	"context"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/usage"
)

// cluster has one routed service at revision 2.
type cluster []usage.RevisionRate

func (cluster) ListServices(context.Context, swarm.ServiceListOptions) ([]api.Service, error) {
	services := make([]api.Service, 2)
	services[0].ID = "web"
	services[0].Spec.Routes = []ingress.Route{{Host: "shop.test", Port: 80}}
	return services, nil
}

func (cluster) InspectStack(context.Context, string) (stackspec.Stack, error) {
	return stackspec.Stack{}, nil
}

func (c cluster) ServiceUsage(context.Context, ...string) ([]usage.ServiceUsage, error) {
	return []usage.ServiceUsage{{ID: "web", Revisions: c}}, nil
}

func (cluster) ServiceRevisions(context.Context, string) (api.Revisions, error) {
	return api.Revisions{Revisions: []api.Revision{{Number: 1}, {Number: 2, Current: true}}}, nil
}

func TestOnlyTheCurrentRevisionCausesAWarning(t *testing.T) {
	rate := func(revision uint64, perSecond, errorPercent float64) usage.RevisionRate {
		return usage.RevisionRate{Revision: revision, RequestRate: usage.RequestRate{PerSecond: perSecond, ErrorPercent: errorPercent}}
	}
	for name, test := range map[string]struct {
		rates    cluster
		warnings int
	}{
		"no requests":              {},
		"bad release":              {cluster{rate(2, 0.2, 100), rate(1, 50, 0)}, 1},
		"one failed request":       {cluster{rate(2, 0.1, 100)}, 0},
		"repair":                   {cluster{rate(2, 1, 10), rate(1, 50, 100)}, 0},
		"repair without a request": {cluster{rate(1, 50, 100)}, 0},
	} {
		others, warnings := Check(t.Context(), test.rates, "shop")
		if len(warnings) != test.warnings || len(others) != 1-test.warnings {
			t.Errorf("%s: got %q and %q", name, others, warnings)
		}
	}
}
