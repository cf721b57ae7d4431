package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api/stackspec"
)

func TestDependsOn(t *testing.T) {
	f := cluster(t)
	for _, c := range []struct{ args, request, want string }{
		{"service create -d --depends-on db:healthy --depends-on cache nginx", "POST /services/create", `[{"Service":"db","Condition":"service_healthy"},{"Service":"cache","Condition":"service_started"}]`},
		{"service update -d --depends-on-add job:completed web", "POST /services/service1xxxxxxxxxxxxxxxxx/update", `[{"Service":"job","Condition":"service_completed_successfully"}]`},
		{"service update -d --depends-on-rm db web", "POST /services/service1xxxxxxxxxxxxxxxxx/update", `[]`},
		{"service update -d --label-add a=b web", "POST /services/service1xxxxxxxxxxxxxxxxx/update", ``},
	} {
		if out, stderr, code := f.run(t, strings.Fields(c.args)...); code != 0 {
			t.Fatalf("%s: exit %d: %s%s", c.args, code, out, stderr)
		}
		var body struct {
			DependsOn json.RawMessage `json:"DependsOn"`
		}
		if err := json.Unmarshal(f.bodies[c.request], &body); err != nil || string(body.DependsOn) != c.want {
			t.Errorf("%s: sent %s, err %v; want %s", c.args, body.DependsOn, err, c.want)
		}
	}
}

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
