//go:build docker

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

// TestRoutesWithAnOldWorker routes to tasks on a worker of the level 2 release, and then upgrades it.
func TestRoutesWithAnOldWorker(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	u := newReleasedCluster(t, level2Release, 2, 1)
	manager, worker := u.Host(1), u.Host(2)
	u.cli(u.released, manager, "network create front")
	u.RunService(t, worker, "early", "--network front")
	u.swapDaemon(manager, u.current)
	u.AwaitReady(t, manager, 2)
	u.cli(u.current, manager, "cluster finalize")

	user := harness.User{Host: manager, Dir: t.TempDir()}
	user.Expect(t, "shoal service update -d --route-add early.test:8080,tls=off early", 0, "not upgraded yet")
	u.RunService(t, worker, "late", "--network front --route late.test:8080,tls=off")
	u.awaitRoute(manager, "late.test", "hello")
	u.awaitRoute(manager, "early.test", "status 503") // the release cannot connect a running task to the mesh
	user.Expect(t, "shoal route ls", 0, "upgrade shoal there")

	before := u.startTimes(u.Hosts())
	u.swapDaemon(worker, u.current)
	for _, h := range u.Hosts() {
		u.awaitRoute(h, "early.test", "hello")
		u.awaitRoute(h, "late.test", "hello")
	}
	if after := u.startTimes(u.Hosts()); !slices.Equal(before, after) {
		t.Errorf("containers changed from %v to %v", before, after)
	}
}

func (u *upgrade) awaitRoute(h *lab.Host, host, want string) {
	u.t.Helper()
	harness.WaitFor(u.t, host+" through "+h.Name, func() (string, bool) {
		out, err := h.Run(u.t.Context(), "curl", "-sS", "-m", "5", "-w", "status %{http_code}", "-H", "Host: "+host, "http://127.0.0.1/")
		return fmt.Sprint(out, err), strings.Contains(out, want)
	})
}
