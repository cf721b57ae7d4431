//go:build docker

package cluster

import (
	"fmt"
	"os"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// cycles of create, scale and remove that must leave a daemon as it was.
const cycles = 10

// TestDaemonsDoNotGrow is a campaign, since a busy machine has goroutines of
// requests linger.
func TestDaemonsDoNotGrow(t *testing.T) {
	tiertest.FullOnly(t)
	s := harness.FormSite(t, 2, 1)
	via := s.Host(1)
	cycle := func() {
		t.Helper()
		harness.Create(t, s.API[via], harness.Spec("web", 2, "/bin/sleep", "1000000"))
		s.Converged(t, via, "web", 2)
		harness.Scale(t, s.API[via], "web", 4)
		s.Converged(t, via, "web", 4)
		harness.Must(t, s.API[via].ServiceRemove(t.Context(), "web"))
		s.AwaitEmpty(t, "web")
	}
	cycle() // what is made once and kept is there after this
	goroutines, files := map[*lab.Host]float64{}, map[*lab.Host]int{}
	for _, h := range s.Hosts() {
		goroutines[h], files[h] = harness.Metric(t, h, "go_goroutines"), openFiles(t, h)
	}
	for range cycles {
		cycle()
	}
	// A few come and go with requests and probes; a leak would be one a cycle.
	const slack = cycles / 2
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "as many goroutines and files as before on "+h.Name, func() (string, bool) {
			g, f := harness.Metric(t, h, "go_goroutines"), openFiles(t, h)
			return fmt.Sprintf("goroutines %v, were %v; files %d, were %d", g, goroutines[h], f, files[h]),
				g <= goroutines[h]+slack && f <= files[h]+slack
		})
		t.Logf("%s: goroutines %v then %v, files %d then %d", h.Name,
			goroutines[h], harness.Metric(t, h, "go_goroutines"), files[h], openFiles(t, h))
	}
	for _, h := range s.Hosts() {
		if left, err := h.Docker(t.Context(), "ps", "-aq"); err != nil || left != "" {
			t.Errorf("%s has containers left: %s, err %v", h.Name, left, err)
		}
	}
}

func openFiles(t testing.TB, h *lab.Host) int {
	t.Helper()
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", h.Daemon().PID()))
	harness.Must(t, err)
	return len(open)
}
