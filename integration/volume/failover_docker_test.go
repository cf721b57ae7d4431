//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// awaitFailoverReady returns the number of acknowledged rows that a failover must keep from now on.
func (d *database) awaitFailoverReady(t testing.TB) (kept int) {
	t.Helper()
	kept, since := d.Acked(t), time.Now()
	harness.WaitFor(t, "a new standby copy that can be promoted", func() (string, bool) {
		v := d.volume(t)
		return fmt.Sprintf("%+v", v), v.FailoverReady && v.StandbyAt.After(since)
	})
	return kept
}

// process returns the directory of the database's main process in /proc, as the host sees it.
func (d *database) process(t testing.TB, h *lab.Host) string {
	t.Helper()
	return "/proc/" + strings.TrimSpace(harness.EngineDocker(t, h, "inspect", "-f", "{{.State.Pid}}", d.ContainerOf(t, h, dbService)))
}

// isRunning is false once SIGKILL is pending. With cgroup v1, a process that a snapshot has paused dies only when it is unpaused.
func isRunning(t testing.TB, h *lab.Host, process string) bool {
	t.Helper()
	const isNotKilled = `^ShdPnd:.*[02468ace]..$` // bit 8 of the mask
	_, err := h.Run(t.Context(), "sh", "-c", `test -e "$0/exe" && grep -q "$1" "$0/status"`, process, isNotKilled)
	return err == nil
}

// TestFailoverFences checks on real hosts which outages stop the database, and that it never runs twice.
func TestFailoverFences(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	d := newDatabase(t, 3, "failover.yaml")
	d.awaitFailoverReady(t)
	source, target := d.hosts(t)
	process := d.process(t, source)

	harness.Must(t, source.Cut())
	harness.Hold(t, 10*time.Second)
	harness.Must(t, source.Heal())
	d.AwaitReady(t, d.Host(1), 3)
	d.checkComplete(t, "a partition")
	leader := d.Leader(t, d.Host(1))
	harness.Must(t, leader.Daemon().Kill9())
	d.Leader(t, harness.Others(d.Hosts(), leader)[0])
	harness.StartDaemon(t, leader)
	d.awaitFailoverReady(t)
	harness.Must(t, source.Daemon().Stop(t.Context()))
	harness.Hold(t, 10*time.Second)
	harness.StartDaemon(t, source)
	kept := d.awaitFailoverReady(t)
	d.checkComplete(t, "an election and a daemon restart")
	if !isRunning(t, source, process) {
		t.Fatal("a short outage stopped the database")
	}

	harness.Must(t, source.Daemon().Pause())
	harness.Must(t, source.Engine().Pause())
	written := d.Acked(t)
	harness.WaitFor(t, "the failover", func() (string, bool) {
		v := d.volume(t)
		return v.Message, v.Node == target.Name
	})
	if isRunning(t, source, process) {
		t.Fatal("the database still runs on the host whose daemon and engine are frozen")
	}
	d.checkRewound(t, kept, written)
	harness.Must(t, source.Engine().Resume())
	harness.Must(t, source.Daemon().Resume())
	d.awaitFailoverReady(t)
	d.checkQuorumLoss(t, target)
}

// checkQuorumLoss checks that the database stops without a leader, and returns on the same data.
func (d *database) checkQuorumLoss(t *testing.T, host *lab.Host) {
	t.Helper()
	process, others := d.process(t, host), harness.Others(d.Hosts(), host)
	for _, h := range others {
		harness.Must(t, h.Daemon().Kill9())
	}
	harness.WaitFor(t, "the end of the lease", func() (string, bool) { return "", !isRunning(t, host, process) })
	for _, h := range others {
		harness.StartDaemon(t, h)
	}
	d.checkComplete(t, "a loss of quorum")
}
