package cli

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// clusterOf has a manager of a version. features is a response or a status.
func clusterOf(t *testing.T, version string, features any) *fakeServer {
	t.Helper()
	f := newCluster(t)
	f.canned = map[string][]any{
		"GET " + api.VersionPath: {api.Version{Version: version, State: swarm.LocalNodeStateActive, Role: swarm.NodeRoleManager}},
		"GET /shoal/v1/features": {features},
	}
	return f
}

func TestWritesToAnOldClusterAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		version             string
		features            any
		isAsked, isAccepted bool
	}{
		"0.2.0":                {"dev", api.Features{Level: 2}, true, false},
		"1.1.0":                {"1.1.0", api.Features{Level: 4}, true, false},
		"1.2.0, not finalized": {"1.2.0", api.Features{Level: 4}, true, false},
		"1.2.0":                {"1.2.0", api.Features{Level: 5}, true, true},
		"without a leader":     {"1.2.0", http.StatusServiceUnavailable, true, true},
		"2.0.0":                {"2.0.0-rc.1", api.Features{Level: 5}, false, true},
	} {
		for _, line := range []string{"service update -d --env-add B=2 web", "stack rm -d shop", "update --mtu 1400"} {
			f := clusterOf(t, c.version, c.features)
			f.addStack("shop", "db")
			_, stderr, code := f.run(t, strings.Fields(line)...)
			hasStep := strings.Contains(stderr, "upgrade every node to 1.2.0 and run 'shoal cluster finalize' first")
			if hasWritten := len(f.writes()) > 0; hasWritten != c.isAccepted || (code == 0) != c.isAccepted || hasStep == c.isAccepted {
				t.Errorf("%s, %s: exit %d after %q, stderr %q", name, line, code, f.writes(), stderr)
			}
			if isAsked := slices.Contains(f.requests, "GET /shoal/v1/features"); isAsked != c.isAsked {
				t.Errorf("%s, %s: sent %q", name, line, f.requests)
			}
		}
	}
}

func TestAnOldClusterCanBeReadAndFinalized(t *testing.T) {
	for _, line := range []string{"cluster features", "cluster finalize", "service ls"} {
		if _, stderr, code := clusterOf(t, "1.2.0", api.Features{Level: 4}).run(t, strings.Fields(line)...); code != 0 {
			t.Errorf("%s: exit %d, stderr %q", line, code, stderr)
		}
	}
}

func TestUpgradeRefusesALowLevel(t *testing.T) {
	for _, line := range []string{"cluster upgrade", "cluster upgrade --dry-run"} {
		f := clusterOf(t, "1.2.0", api.Features{Level: 4})
		stdout, stderr, code := f.run(t, strings.Fields(line)...)
		hasSteps := strings.Contains(stderr, "shoal cluster finalize") && strings.Contains(stderr, "replace all daemons together")
		if code != 1 || !hasSteps || len(f.writes()) > 0 || strings.Contains(stdout, "Checking all nodes") {
			t.Errorf("%s: exit %d after %q, stdout %q, stderr %q", line, code, f.writes(), stdout, stderr)
		}
	}
}
