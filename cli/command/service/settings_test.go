package service

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
)

func TestDependenciesAreChangedOneByOne(t *testing.T) {
	old := []api.Dependency{{Service: "cache", Condition: api.Started, Optional: true}, {Service: "db", Condition: api.Started}}
	s := &settingFlags{dependsOn: pair{add: []string{"db:healthy"}, rm: []string{"other"}}}
	got, err := s.dependencies(old)
	want := []api.Dependency{old[0], {Service: "db", Condition: api.Healthy}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("err %v, dependencies (-want +got):\n%s", err, diff)
	}
}
