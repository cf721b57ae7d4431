package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	types "shoal/api"
	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/cli/command"
	"shoal/internal/traefiklabel"
)

// printRoutes prints nothing after an error: the deploy has succeeded, and an older manager has no routes to list.
func printRoutes(ctx context.Context, s *command.Shell, api *client.Client, stack string) {
	services, _ := api.ListServices(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", inStack(stack)))})
	if !slices.ContainsFunc(services, mayHaveRoutes) {
		return // listing the routes queries every ingress node
	}
	status, _ := api.ListRoutes(ctx)
	var lines []string
	for _, r := range status.Routes {
		isOwn := slices.ContainsFunc(services, func(own types.Service) bool { return own.ID == r.ServiceID })
		switch {
		case !isOwn || r.Port == 0:
		case r.Maintenance:
			lines = append(lines, fmt.Sprintf("%s is in maintenance at %s; end that with 'shoal route maintenance off %s'\n", r.Service, r.URL, r.Host))
		default:
			lines = append(lines, fmt.Sprintf("%s is reachable at %s\n", r.Service, r.URL))
		}
	}
	slices.Sort(lines)
	lines = slices.Compact(lines)
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], fmt.Sprintf("%d more URLs are routed; see 'shoal route ls'\n", len(lines)-maxLines))
	}
	fmt.Fprint(s.Out, strings.Join(lines, ""))
}

func mayHaveRoutes(s types.Service) bool {
	for key := range s.Spec.Labels {
		if strings.HasPrefix(key, ingress.Label) {
			return true
		}
	}
	container := s.Spec.TaskTemplate.ContainerSpec
	return len(s.Spec.Routes) > 0 || traefiklabel.Present(s.Spec.Labels) || container != nil && traefiklabel.Present(container.Labels)
}
