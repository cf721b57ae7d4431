package oldcluster

import (
	"strings"
	"testing"

	"shoal/api"
)

func TestCheckNode(t *testing.T) {
	cluster := api.Features{Level: 5, Nodes: []api.NodeRelease{{Version: "abc1234", Level: 5}}}
	for version, want := range map[string]string{
		"1.2.0": "", "v1.2.3": "", "1.2.0-rc.1": "", "2.0.0": "", "abc1234": "",
		"1.1.0": "runs shoal 1.1.0, which is older than 1.2.0: " + step,
		"1.1.9": "runs shoal 1.1.9, which is older",
		"dev":   `runs shoal "dev", which may be older than 1.2.0: ` + step,
	} {
		err := CheckNode(version, cluster)
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", version, err, want)
		}
	}
}
