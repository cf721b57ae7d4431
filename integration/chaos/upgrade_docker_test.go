//go:build docker

package chaos

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/raftstore/state"
)

// TestUpgrades replaces the program of three managers by one of the next feature
// level while clients write, has the level raised, and starts the old one again on
// one of them, which is too late: it says so, and the others go on.
func TestUpgrades(t *testing.T) {
	rounds(t, 1)
	dir := t.TempDir()
	old, next, installed := os.Getenv("SHOAL_BIN"), filepath.Join(dir, "next"), filepath.Join(dir, "shoal")
	harness.Must(t, lab.Build(t.Context(), "shoal", next, "-ldflags", fmt.Sprint("-X main.version=next -X main.level=", state.Level+1)))
	install(t, old, installed)
	c := formOf(t, installed)
	acked := map[string]string{}
	replace := func(h *lab.Host, program string, await func()) {
		w := c.startWriters(fmt.Sprint("upgrade", len(acked)), c.others(h)...)
		w.awaitMore(t, 20)
		harness.Must(t, h.Daemon().Stop(t.Context()))
		install(t, program, installed)
		harness.Must(t, c.start(h))
		await()
		w.awaitMore(t, 20)
		gap := w.stop()
		t.Logf("%s: %d writes, at most %s without one", h.Name, len(w.acked), gap)
		for _, err := range w.failed {
			t.Errorf("%s is replaced: %v", h.Name, err)
		}
		maps.Copy(acked, w.acked)
	}
	leader := c.await()
	for _, h := range append(c.others(leader), leader) {
		if text, _ := h.Shoal(t.Context(), "cluster", "finalize"); strings.Contains(text, fmt.Sprint("level ", state.Level+1)) {
			t.Fatalf("%s runs the old version, and the level is raised: %s", h.Name, text)
		}
		replace(h, next, func() { c.await() })
	}
	text, err := leader.Shoal(t.Context(), "cluster", "finalize")
	if err != nil || !strings.Contains(text, fmt.Sprint("level ", state.Level+1)) {
		t.Fatalf("finalize: %s, %v", text, err)
	}
	replace(leader, next, func() { c.await() }) // with entries of the new level in its log
	c.kept(acked)
	c.equal()

	replace(leader, old, func() {
		harness.Must(t, lab.WaitFor(t.Context(), harness.Patience, "the old version to say that it is too old", func() (string, bool) {
			var info struct{ Swarm swarm.Info }
			err := c.get(leader, "/info", &info)
			return fmt.Sprint(info.Swarm.Error, err), strings.Contains(info.Swarm.Error, "start shoal next or later")
		}))
	})
}

// install puts a program where the hosts start it from. Those that run keep theirs.
func install(t *testing.T, program, at string) {
	t.Helper()
	content, err := os.ReadFile(program)
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(at+".new", content, 0o755)) //nolint:gosec // a program
	harness.Must(t, os.Rename(at+".new", at))
}
