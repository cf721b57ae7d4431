package query

import (
	"reflect"
	"testing"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// An uninstalled release has no stack, but can be rolled back. Hooks are never in a stack's history.
func TestBuiltImagesIncludeReleases(t *testing.T) {
	built := func(name, id string) (s api.ServiceSpec) {
		s.Name, s.Run = name, &runspec.Spec{ImageID: id}
		return s
	}
	v := statetest.New(
		&state.Release{Name: "shop", History: []appspec.Revision{{Number: 1}}},
		&state.ReleaseContent{Release: "shop", Number: 1, Content: appspec.Content{
			Spec:  stackspec.Spec{Services: []api.ServiceSpec{built("shop_web", "web"), {}}},
			Hooks: []appspec.Hook{{Service: built("shop_migrate", "tools")}},
		}},
	).View()
	got := BuiltImages(v)
	want := []api.BuiltImage{{ID: "tools", Earlier: []string{"shop_migrate"}}, {ID: "web", Earlier: []string{"shop_web"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
