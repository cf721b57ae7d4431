package progress

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/text/plain"
	"shoal/internal/text/traefiklabel"
)

// warningLifetime keeps later commands from repeating what may have been repaired since.
const warningLifetime = 5 * time.Minute

// Cluster is the part of the API client that [Check] uses.
type Cluster interface {
	ListServices(ctx context.Context, options swarm.ServiceListOptions) ([]api.Service, error)
	InspectStack(ctx context.Context, name string) (stackspec.Stack, error)
}

// CheckServed returns the IDs of the services whose routes to print, and a warning for each version that has passed despite errors.
// An error is a warning too, because the deploy has succeeded.
func CheckServed(ctx context.Context, cluster Cluster, stack string) (serviceIDs, warnings []string) {
	unchecked := func(err error) []string {
		return []string{fmt.Sprintf("WARNING: cannot tell whether stack %s serves its requests: %v", stack, err)}
	}
	services, err := cluster.ListServices(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", stackspec.Label+"="+stack))})
	if err != nil {
		return nil, unchecked(err)
	}
	for _, s := range services {
		if mayHaveRoutes(s) {
			serviceIDs = append(serviceIDs, s.ID)
		}
	}
	if len(serviceIDs) == 0 {
		return nil, nil
	}
	deployed, err := cluster.InspectStack(ctx, stack)
	if err != nil {
		return serviceIDs, unchecked(err)
	}
	for _, s := range deployed.Services {
		if s.Verdict != nil && !s.Verdict.RolledBack {
			warnings = append(warnings, VerdictWarnings(s.Name, s.Verdict, deployed.UpdatedAt)...)
		}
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

func mayHaveRoutes(s api.Service) bool {
	for key := range s.Spec.Labels {
		if strings.HasPrefix(key, ingress.Label) {
			return true
		}
	}
	container := s.Spec.TaskTemplate.ContainerSpec
	return len(s.Spec.Routes) > 0 || traefiklabel.Present(s.Spec.Labels) || container != nil && traefiklabel.Present(container.Labels)
}
