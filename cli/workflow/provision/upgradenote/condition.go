package upgradenote

import (
	"context"
	"slices"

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
)

// findAbsent returns the conditions that are known not to hold. One that cannot be read is not among them.
func findAbsent(ctx context.Context, manager *client.Client) map[condition]bool {
	absent := map[condition]bool{}
	if stored, err := manager.RouteSettings(ctx); err == nil {
		absent[hasBasicTraefikMode] = !stored.Settings.TraefikLabels || stored.Settings.TraefikMode == ingress.TraefikFull
	}
	if sources, err := manager.ListGitSources(ctx); err == nil {
		absent[hasLenientGitSources] = !slices.ContainsFunc(sources, func(s gitspec.Source) bool { return !s.Strict })
	}
	if providers, err := manager.ListProviders(ctx); err == nil {
		absent[hasProvidersWithoutMatch] = !slices.ContainsFunc(providers, func(p access.Provider) bool { return p.Match == "" })
	}
	return absent
}
