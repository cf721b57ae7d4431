// Package served reports what the proxies have seen of a deploy that has just converged.
package served

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/internal/traefiklabel"
)

// minRequests keeps a single failed request from causing a warning.
const minRequests = 2

// Cluster is the part of the API client that [Check] uses.
type Cluster interface {
	ListServices(ctx context.Context, options swarm.ServiceListOptions) ([]api.Service, error)
	ServiceUsage(ctx context.Context, refs ...string) ([]usage.ServiceUsage, error)
	ServiceRevisions(ctx context.Context, ref string) (api.Revisions, error)
}

// Check returns a warning for each routed service of a stack whose current revision fails most requests, and the IDs of the others.
// It ignores errors, because the deploy has succeeded, and older managers do not count requests.
func Check(ctx context.Context, cluster Cluster, stack string) (serviceIDs, warnings []string) {
	services, _ := cluster.ListServices(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", stackspec.Label+"="+stack))})
	for _, s := range services {
		if mayHaveRoutes(s) {
			serviceIDs = append(serviceIDs, s.ID)
		}
	}
	if len(serviceIDs) == 0 {
		return nil, nil
	}
	samples, _ := cluster.ServiceUsage(ctx, serviceIDs...)
	for _, s := range samples {
		if !isFailing(ctx, cluster, s) {
			continue
		}
		serviceIDs = slices.DeleteFunc(serviceIDs, func(id string) bool { return id == s.ID })
		warnings = append(warnings, fmt.Sprintf("WARNING: %s runs, but fails %.0f%% of its requests; see 'shoal service logs --tail 50 %[1]s'. "+
			"A readiness probe that detects the error keeps such a version from being deployed.", s.Name, s.Revisions[0].ErrorPercent))
	}
	return serviceIDs, warnings
}

func isFailing(ctx context.Context, cluster Cluster, s usage.ServiceUsage) bool {
	if len(s.Revisions) == 0 {
		return false
	}
	newest := s.Revisions[0]
	hasEvidence := newest.PerSecond >= minRequests/usage.RecentWindow.Seconds()
	if !hasEvidence || newest.ErrorPercent <= 50 {
		return false
	}
	stored, _ := cluster.ServiceRevisions(ctx, s.ID)
	return slices.ContainsFunc(stored.Revisions, func(r api.Revision) bool { return r.Current && r.Number == newest.Revision })
}

func mayHaveRoutes(s api.Service) bool {
	for key := range s.Spec.Labels {
		if strings.HasPrefix(key, ingress.Label) {
			return true
		}
	}
	container := s.Spec.TaskTemplate.ContainerSpec
	return len(s.Spec.Routes) > 0 || traefiklabel.Present(s.Spec.Labels) || container != nil && traefiklabel.Present(container.Labels)
}
