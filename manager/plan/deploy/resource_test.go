package deploy

import (
	"reflect"
	"slices"
	"testing"

	"shoal/api/stackspec"
)

func TestEveryListOfASpecIsAResourceKind(t *testing.T) {
	for field := range reflect.TypeFor[stackspec.Spec]().Fields() {
		hasOnlyNames := field.Name == "ExternalVolumes" || field.Name == "GeneratedSecrets"
		hasServices := field.Type == reflect.TypeFor[[]stackspec.Service]()
		if field.Type.Kind() != reflect.Slice || hasServices || hasOnlyNames {
			continue
		}
		var spec stackspec.Spec
		reflect.ValueOf(&spec).Elem().FieldByIndex(field.Index).Set(reflect.MakeSlice(field.Type, 1, 1))
		if !slices.ContainsFunc(resourceKinds(), func(k resourceKind) bool { return len(k.declared(&spec)) == 1 }) {
			t.Errorf("add %s to resourceKinds, and check it for releases in manager/plan/rbac", field.Name)
		}
	}
}
