// Package served reports what the proxies have seen of a deploy that has just converged.
package served

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/internal/plain"
	"shoal/internal/traefiklabel"
)

// minRequests keeps a single failed request from causing a warning.
const minRequests = 2

// warningLifetime keeps later commands from repeating what may have been repaired since.
const warningLifetime = 5 * time.Minute

// Cluster is the part of the API client that [Check] uses.
type Cluster interface {
	ListServices(ctx context.Context, options swarm.ServiceListOptions) ([]api.Service, error)
	InspectStack(ctx context.Context, name string) (stackspec.Stack, error)
	ServiceUsage(ctx context.Context, refs ...string) ([]usage.ServiceUsage, error)
	ServiceRevisions(ctx context.Context, ref string) (api.Revisions, error)
}

// Check returns the IDs of the services whose routes to print, and a warning for each version that has passed despite errors.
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
	unjudged := slices.Clone(serviceIDs)
	deployed, _ := cluster.InspectStack(ctx, stack)
	for _, s := range deployed.Services {
		if s.Verdict != nil && !s.Verdict.RolledBack {
			unjudged = slices.DeleteFunc(unjudged, func(id string) bool { return id == s.ID })
			warnings = append(warnings, VerdictWarnings(s.Name, s.Verdict, deployed.UpdatedAt)...)
		}
	}
	if len(unjudged) == 0 {
		return serviceIDs, warnings
	}
	samples, _ := cluster.ServiceUsage(ctx, unjudged...)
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

// VerdictWarnings returns what the leader has found wrong with a version that it has not failed. verdict may be nil.
// now is a recent time by the managers' clock.
func VerdictWarnings(service string, verdict *api.Verdict, now time.Time) []string {
	const format = "WARNING: %s runs, but %s; see 'shoal service logs --tail 50 %[1]s'"
	switch {
	case verdict.Is(api.VerdictRegressed):
		return []string{fmt.Sprintf(format, service, plain.Line(verdict.Message, 0))}
	case verdict == nil || verdict.RolledBack || verdict.Warning == "":
		return nil
	case verdict.Is(api.VerdictPassed) && now.Sub(verdict.DecidedAt) > warningLifetime:
		return nil
	}
	return []string{fmt.Sprintf(format, service, plain.Line(verdict.Warning, 0))}
}

// isFailing stands in for the verdict that older managers lack.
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
