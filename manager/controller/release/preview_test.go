package release

import (
	"slices"
	"testing"

	"shoal/api/appspec"
)

func TestHookActions(t *testing.T) {
	hook := func(name string, weight int, auth string) appspec.Hook {
		h := appspec.Hook{Weight: weight}
		h.Service.Name, h.Service.RegistryAuth = name, auth
		return h
	}
	from := []appspec.Hook{hook("same", 0, "old"), hook("changed", 0, "old"), hook("removed", 0, "old")}
	to := []appspec.Hook{hook("same", 0, "new"), hook("changed", 1, "new"), hook("added", 0, "new")}
	var got []string
	for _, a := range hookActions(from, to) {
		got = append(got, a.Action+" "+a.Name)
		if a.Old != nil && a.Old.RegistryAuth != "" || a.New != nil && a.New.RegistryAuth != "" {
			t.Errorf("the plan has the credentials of %s", a.Name)
		}
	}
	if want := []string{"update changed", "create added", "remove removed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if from[0].Service.RegistryAuth != "old" || to[0].Service.RegistryAuth != "new" {
		t.Error("the hooks lost their credentials")
	}
}
