package upgradenote

import (
	"context"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/ingress"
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
	hasReadOnlySockets
	hasRoutersUnderPolicy
	hasLANNetworks
	hasUnlistedCertificates
	hasClearText
	hasScopedDeployers
	hasViewers
	hasUnscheduledVolumes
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
		found[hasBasicTraefikMode] = nameIf(isBasic, "the route settings")
	}
	if sources, err := manager.ListGitSources(ctx); err == nil {
		found[hasLenientGitSources] = namesOf(sources, func(s gitspec.Source) (string, bool) { return s.Stack, !s.Strict })
	}
	if providers, err := manager.ListProviders(ctx); err == nil {
		found[hasProvidersWithoutMatch] = namesOf(providers, func(p access.Provider) (string, bool) { return p.Name, p.Match == "" })
	}
	found.addTraffic(ctx, manager)
	found.addCredentials(ctx, manager)
	found.addBackups(ctx, manager)
	return found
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

func nameIf(isSelected bool, name string) []string {
	if !isSelected {
		return nil
	}
	return []string{name}
}
