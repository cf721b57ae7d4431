package format

import (
	"strings"
	"testing"
	"time"

	"shoal/api/runspec"
)

func TestPrettyContainersShowsProbes(t *testing.T) {
	probes := &runspec.Probes{Readiness: &runspec.Probe{HTTP: &runspec.HTTPProbe{Port: 80, Path: "/ready"}, Period: 2 * time.Second}}
	var out strings.Builder
	PrettyContainers(&out, &runspec.Spec{Probes: probes})
	if want := "Main Container:\n Readiness:\thttp :80/ready delay=0s period=2s timeout=1s successes=1 failures=3\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
