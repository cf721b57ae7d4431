package control

import (
	"iter"
	"slices"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// WithDependentRoutes adds to changes of a stack's services those of the routes that depend on them, so that
// the order in which a client creates the services does not matter. changes may be nil if v has them.
func WithDependentRoutes(v *state.View, stack string, changes []state.Change) ([]state.Change, error) {
	if stack == "" || !v.RouteSettings().TraefikLabels {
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

// EquivalentVersion returns the current version of a service if only its active routes have changed since the given one.
// "docker stack deploy" reads all versions first, so updating one service must not put the update of a dependent one out
// of sequence. v must be a view of the store: that of a plan has no recent events.
func EquivalentVersion(v *state.View, ref string, version uint64) uint64 {
	s, err := query.FindService(v, ref)
	if err != nil || !onlyRoutesResolvedSince(v, s, version) {
		return version
	}
	return s.Version.Index
}

func onlyRoutesResolvedSince(v *state.View, s *state.Service, version uint64) bool {
	earlier := s
	for earlier != nil && earlier.Version.Index > version {
		earlier = previousVersion(v, earlier)
	}
	if earlier == nil || earlier.Version.Index != version {
		return false
	}
	if state.SameJSON(earlier.ActiveRoutes, s.ActiveRoutes) && slices.Equal(earlier.AuthPorts, s.AuthPorts) {
		return false
	}
	resolved := *earlier
	resolved.Meta = s.Meta
	resolved.ActiveRoutes = s.ActiveRoutes
	resolved.AuthPorts = s.AuthPorts
	return state.SameJSON(&resolved, s)
}

// previousVersion returns nil if the change is not among the recent ones.
func previousVersion(v *state.View, s *state.Service) *state.Service {
	events, _ := v.Since(s.Version.Index - 1)
	for _, e := range events {
		if old, isService := e.Old.(*state.Service); isService && old.ID == s.ID && old.Version.Index < s.Version.Index {
			return old
		}
	}
	return nil
}

// resolveRoutesOf goes by age, so that the older of two services gets a route that both ask for.
// Services that depend on others come last, and twice: the first round may give them routes that the second must see.
func resolveRoutesOf(draft *state.Draft, all iter.Seq[*state.Service], isAffected func(*state.Service) bool) (changes []state.Change, err error) {
	byAge := func(a, b *state.Service) int { return a.CreatedAt.Compare(b.CreatedAt) }
	services := slices.SortedStableFunc(all, byAge)
	dependent := slices.DeleteFunc(slices.Clone(services), func(s *state.Service) bool { return !query.RoutesDependOnStack(s) })
	for _, listed := range slices.Concat(slices.DeleteFunc(services, query.RoutesDependOnStack), dependent, dependent) {
		s := draft.View().Service(listed.ID)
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
