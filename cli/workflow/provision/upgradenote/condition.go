package upgradenote

import (
	"context"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/core/publicport"
)

// condition is what a cluster must have for a note to apply.
type condition int

const (
	always condition = iota
	hasBasicTraefikMode
	hasLenientGitSources
	hasProvidersWithoutMatch
	hasPublicDatabases
	hasPrivateNames
	hasReopenedRoutes
)

// affected has the names of the objects for which each condition holds. One that cannot be read has no entry.
type affected map[condition][]string

// rulesOut reports whether a condition is known not to hold.
func (a affected) rulesOut(c condition) bool {
	names, isKnown := a[c]
	return isKnown && len(names) == 0
}

func findAffected(ctx context.Context, manager *client.Client) affected {
	found := affected{}
	if stored, err := manager.RouteSettings(ctx); err == nil {
		isBasic := stored.Settings.TraefikLabels && stored.Settings.TraefikMode != ingress.TraefikFull
		found[hasBasicTraefikMode] = namesOf([]bool{isBasic}, func(is bool) (string, bool) { return "the route settings", is })
	}
	if sources, err := manager.ListGitSources(ctx); err == nil {
		found[hasLenientGitSources] = namesOf(sources, func(s gitspec.Source) (string, bool) { return s.Stack, !s.Strict })
	}
	if providers, err := manager.ListProviders(ctx); err == nil {
		found[hasProvidersWithoutMatch] = namesOf(providers, func(p access.Provider) (string, bool) { return p.Name, p.Match == "" })
	}
	if services, err := manager.ListServices(ctx, swarm.ServiceListOptions{}); err == nil {
		found[hasPublicDatabases] = namesOf(services, publishesDatabase)
	}
	if status, err := manager.ListRoutes(ctx); err == nil {
		found[hasPrivateNames] = namesOf(status.Routes, func(r ingress.RouteStatus) (string, bool) {
			return r.Match(), len(r.WithDefaultAccess().Allow) > len(r.Allow)
		})
	}
	if problems, err := manager.Problems(ctx); err == nil {
		found[hasReopenedRoutes] = namesOf(problems, func(p api.Problem) (string, bool) { return p.Object.Name, p.Kind == "route.unprotected" })
	}
	return found
}

func publishesDatabase(s api.Service) (name string, is bool) {
	return s.Spec.Name, s.Spec.EndpointSpec != nil && len(publicport.Unaccepted(s.Spec.Labels, s.Spec.EndpointSpec.Ports)) > 0
}

// namesOf returns the names of the objects that a test selects.
func namesOf[T any](objects []T, test func(T) (name string, isSelected bool)) (names []string) {
	for _, object := range objects {
		if name, isSelected := test(object); isSelected {
			names = append(names, name)
		}
	}
	return names
}
