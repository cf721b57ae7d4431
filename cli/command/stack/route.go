package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/cli/command"
	"shoal/cli/workflow/outside"
)

// printRoutes prints the URLs of services. An error is only a warning, because the deploy has succeeded.
func printRoutes(ctx context.Context, s *command.Shell, api *client.Client, serviceIDs []string) {
	if len(serviceIDs) == 0 {
		return // listing the routes queries every ingress node
	}
	status, err := api.ListRoutes(ctx)
	if err != nil {
		s.Warn([]string{fmt.Sprintf("WARNING: cannot list the URLs; see 'shoal route ls': %v", err)})
		return
	}
	var lines []string
	failures := map[bool]string{} // by whether the URL has HTTPS
	for _, r := range status.Routes {
		isOwn := slices.Contains(serviceIDs, r.ServiceID)
		switch {
		case !isOwn || r.Port == 0:
		case r.Maintenance:
			lines = append(lines, fmt.Sprintf("%s is in maintenance at %s; end that with 'shoal route maintenance off %s'\n", r.Service, r.URL, r.Host))
		default:
			isHTTPS := strings.HasPrefix(r.URL, "https:")
			if _, isTested := failures[isHTTPS]; !isTested && outside.IsRemote(s, api) {
				failures[isHTTPS] = outside.Unreachable(ctx, api, status, isHTTPS)
			}
			lines = append(lines, routeLine(r, failures[isHTTPS]))
		}
	}
	slices.Sort(lines)
	lines = slices.Compact(lines)
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], fmt.Sprintf("%d more URLs are routed; see 'shoal route ls'\n", len(lines)-maxLines))
	}
	fmt.Fprint(s.Out, strings.Join(lines, ""))
}

func routeLine(r ingress.RouteStatus, failure string) string {
	switch failure = cmp.Or(r.Blocked, failure); {
	case failure != "":
		return fmt.Sprintf("%s is routed at %s, but %s\n", r.Service, r.URL, failure)
	case r.HasDefaultPrivateAccess():
		return fmt.Sprintf("%s is reachable at %s from private addresses\n", r.Service, r.URL)
	}
	return fmt.Sprintf("%s is reachable at %s\n", r.Service, r.URL)
}
