package authz

import (
	"regexp"
	"slices"
	"testing"

	"shoal/api/route"
)

func TestDenialsHaveNoRouteNames(t *testing.T) {
	internal := regexp.MustCompile(`/|diagnostics|system|audit$|releasevalues|volumeclasses|proxy|^(get|exec) `)
	for _, rt := range route.For(route.API) {
		_, path := rt.Split()
		if text := action(rt, path); !slices.Contains(rt.Roles, route.Viewer) && internal.MatchString(text) {
			t.Errorf("%s: may not %s", rt.Pattern, text)
		}
	}
}
