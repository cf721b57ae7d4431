package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestChoosePools(t *testing.T) {
	for routes, want := range map[string]string{
		"192.168.0.0/24":                         "{10.252.0.0/14 10.0.0.0/8}",
		"10.0.0.0/16":                            "{10.252.0.0/14 10.128.0.0/9}",
		"10.254.0.0/16":                          "{10.248.0.0/14 10.0.0.0/9}",
		"10.0.0.0/8":                             "{172.28.0.0/14 172.24.0.0/13}",
		"10.0.0.0/8 172.31.1.1/32":               "{172.24.0.0/14 172.20.0.0/14}",
		"10.0.0.0/8 172.16.0.0/12":               "{198.19.0.0/16 198.18.0.0/16}",
		"10.0.0.0/8 172.16.0.0/12 198.18.0.0/15": "leave no address range",
	} {
		hosts := []Host{hostWith("h1", ""), hostWith("h2", "network="+strings.ReplaceAll(routes, " ", ";network="))}
		pools, err := ChoosePools(hosts)
		if got := fmt.Sprint(pools, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", routes, got, want)
		}
		expectProblem(t, routes, CheckMeshPool(hosts, pools.Mesh), "")
	}
	expectProblem(t, "later host", CheckMeshPool([]Host{hostWith("h1", "network=10.0.0.0/8")}, DefaultPools().Mesh), "has a route to 10.0.0.0/8")
}
