package control

import (
	"iter"
	"slices"

	"shoal/api/ingress"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// WithDependentRoutes adds to changes of a stack's services those of the routes that depend on them, so that
// the order in which a client creates the services does not matter. changes may be nil if v has them.
func WithDependentRoutes(v *state.View, stack string, changes []state.Change) ([]state.Change, error) {
	settings := v.RouteSettings()
	if stack == "" || !settings.TraefikLabels || settings.TraefikMode != ingress.TraefikFull {
		return changes, nil
	}
	if !slices.ContainsFunc(slices.Collect(v.ServicesOfStack(stack)), query.RoutesDependOnStack) {
		return changes, nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	updates, err := resolveRoutesOf(draft, draft.View().ServicesOfStack(stack), query.RoutesDependOnStack)
	return append(changes, updates...), err
}

// resolveRoutesOf goes by age, so that the older of two services gets a route that both ask for.
// Services whose routes depend on those of others come last.
func resolveRoutesOf(draft *state.Draft, all iter.Seq[*state.Service], isAffected func(*state.Service) bool) (changes []state.Change, err error) {
	byAge := func(a, b *state.Service) int { return a.CreatedAt.Compare(b.CreatedAt) }
	services := slices.SortedStableFunc(all, byAge)
	dependent := slices.DeleteFunc(slices.Clone(services), func(s *state.Service) bool { return !query.RoutesDependOnStack(s) })
	for _, s := range append(slices.DeleteFunc(services, query.RoutesDependOnStack), dependent...) {
		if !isAffected(s) {
			continue
		}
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
