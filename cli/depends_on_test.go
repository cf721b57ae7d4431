package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestDependsOn(t *testing.T) {
	f := newCluster(t)
	for _, c := range []struct{ args, request, want string }{
		{"service create -d --depends-on db:healthy --depends-on cache nginx", "POST /services/create", `[{"Service":"cache","Condition":"service_started"},{"Service":"db","Condition":"service_healthy"}]`},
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
