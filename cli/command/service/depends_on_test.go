package service

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api/stackspec"
)

func TestDependenciesAreChangedOneByOne(t *testing.T) {
	old, err := dependenciesOf([]byte(`{"Spec":{"DependsOn":[{"Service":"cache","Condition":"service_started","Optional":true},{"Service":"db","Condition":"service_started"}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	s := &serviceFlags{dependsOn: pair{add: []string{"db:healthy"}, rm: []string{"other"}}}
	got, err := s.dependencies(old)
	want := []stackspec.Dependency{old[0], {Service: "db", Condition: stackspec.Healthy}}
	if diff := cmp.Diff(&want, got); diff != "" || err != nil {
		t.Errorf("err %v, dependencies (-want +got):\n%s", err, diff)
	}
}
