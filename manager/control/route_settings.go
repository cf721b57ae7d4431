package control

import (
	"slices"

	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// PlanRouteSettings replaces the settings for routes, and updates the routes that depend on them.
func PlanRouteSettings(v *state.View, to ingress.StoredSettings) ([]state.Change, error) {
	if v.Cluster() == nil {
		return nil, apierr.NoCluster()
	}
	cluster := *v.Cluster()
	if to.Version != cluster.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	cluster.Routing = to.Settings
	changes, draft := []state.Change{state.Put(&cluster)}, state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	if len(draft.View().IngressNodes()) == 0 {
		return nil, apierr.Invalid("invalid Nodes: no node meets %q: label the nodes first", to.Settings.Nodes)
	}
	for s := range v.ServicesRouted() {
		if err := checkPortsFree(draft.View(), s); err != nil {
			return nil, apierr.Conflict("%v", err)
		}
	}
	if to.Settings.TraefikLabels == v.RouteSettings().TraefikLabels {
		return changes, nil
	}
	updates, err := resolveAllRoutes(draft)
	return append(changes, updates...), err
}

// resolveAllRoutes goes by age, so that the older of two services gets a route that both ask for.
func resolveAllRoutes(draft *state.Draft) (changes []state.Change, err error) {
	byAge := func(a, b *state.Service) int { return a.CreatedAt.Compare(b.CreatedAt) }
	for _, s := range slices.SortedStableFunc(draft.View().Services(), byAge) {
		active, _, invalid := ResolveRoutes(draft.View(), s)
		if invalid != nil || state.SameJSON(active, s.ActiveRoutes) {
			continue
		}
		next := *s
		next.ActiveRoutes = active
		changes = append(changes, state.Put(&next))
		if err := draft.Add(changes[len(changes)-1:]); err != nil {
			return nil, err
		}
	}
	return changes, nil
}
