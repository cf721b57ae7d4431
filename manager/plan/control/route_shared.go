package control

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// checkShared refuses changes to the cluster's shared options that would take a route away.
func checkShared(before, after *state.View) error {
	old := before.RouteSettings().Shared
	next := after.RouteSettings().Shared
	for _, shared := range next {
		if was, existed := ingress.FindShared(old, shared.Name); existed && state.SameJSON(was, shared.Options) {
			continue
		}
		r := shared.Options
		r.Host = ingress.AnyHost
		if err := cmp.Or(checkRouteValues(after, r), query.CheckAuthService(after, nil, r.ForwardAuth)); err != nil {
			return apierr.Invalid("invalid shared options %s: %v", shared.Name, err)
		}
	}
	for _, shared := range old {
		options, remains := ingress.FindShared(next, shared.Name)
		if remains && state.SameJSON(options, shared.Options) {
			continue
		}
		for _, s := range usersOfShared(before, shared.Name) {
			if !remains {
				return apierr.Conflict("shared options %s are in use by service %s: remove them from its routes first", shared.Name, s.Spec.Name)
			}
			if err := checkKeepsRoutes(before, after, s); err != nil {
				return apierr.Invalid("service %s cannot use the new shared options %s: %v", s.Spec.Name, shared.Name, err)
			}
		}
	}
	return nil
}

func usersOfShared(v *state.View, name string) (users []*state.Service) {
	uses := func(r ingress.Route) bool {
		return slices.ContainsFunc(r.Use, func(used string) bool { return strings.EqualFold(used, name) })
	}
	for s := range v.ServicesRouted() {
		if _, hasOwn := ingress.FindShared(s.RouteOptions, name); !hasOwn && slices.ContainsFunc(s.ActiveRoutes, uses) {
			users = append(users, s)
		}
	}
	return users
}

func checkKeepsRoutes(before, after *state.View, s *state.Service) error {
	_, had, _ := ResolveRoutes(before, s)
	_, skipped, err := ResolveRoutes(after, s)
	if i := slices.IndexFunc(skipped, func(reason string) bool { return !slices.Contains(had, reason) }); i >= 0 && err == nil {
		return apierr.Invalid("%s", skipped[i])
	}
	return err
}
