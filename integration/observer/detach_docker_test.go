//go:build docker

package observer

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// hostFault is a way to lose a host, and to get it back.
type hostFault struct {
	name       string
	begin, end func(*lab.Host) error
}

func (s *fencedSite) fenceByDetaching(t *testing.T) {
	tiertest.FullOnly(t)
	s.DeployLoopDriver(t, os.Getenv("OBSERVER_CSI_FLAGS"))
	harness.Shoal(t, s.Host(1), "volume", "class", "create", "--driver", "csi", "--plugin", "loop", "--fence", "detach", "cloud")
	s.startDatabase(t, "bank", "cloud", databasePort+1)
	boot := func(h *lab.Host) error {
		harness.Boot(t, h)
		return nil
	}
	faults := []hostFault{
		{"Freeze", (*lab.Host).Freeze, (*lab.Host).Thaw}, {"Partition", (*lab.Host).Cut, (*lab.Host).Heal}, {"PowerCut", (*lab.Host).PowerOff, boot},
	}
	for _, f := range faults {
		if !t.Run(f.name, func(t *testing.T) { s.failOverAndBack(t, f) }) {
			return
		}
	}
	harness.Shoal(t, s.Host(1), "stack", "rm", "bank")
}

func (s *fencedSite) failOverAndBack(t *testing.T, f hostFault) {
	via := s.Host(1)
	s.checkRows(t, "before the fault")
	lost := s.awaitFailover(t, "bank_data")
	other := harness.Others(s.Hosts()[1:], lost)[0]
	file := s.openOnDisk(t, lost)
	defer file.Close()
	_, err := file.WriteString("before the fault")
	harness.Must(t, err)

	harness.Must(t, f.begin(lost))
	s.ContainerOf(t, other, "bank_db")
	if _, err := file.WriteString("after the failover"); !errors.Is(err, syscall.EIO) {
		t.Fatalf("%s is not fenced while the database runs on %s: its write returned %v, want an I/O error", lost.Name, other.Name, err)
	}
	file.Close()
	s.checkRows(t, "after the failover")
	harness.Contains(t, harness.Shoal(t, via, "volume", "inspect", "bank_data"), `"Fence": "detach"`)

	harness.Must(t, f.end(lost))
	s.AwaitReady(t, via, hostCount)
	s.Converged(t, via, "bank_db", 1)
	s.checkRows(t, "after the host's return")

	harness.Shoal(t, via, "node", "drain", "--wait", "--wait-timeout", harness.Patience.String(), other.Name)
	s.ContainerOf(t, lost, "bank_db")
	s.checkRows(t, "after moving back")
	harness.Shoal(t, via, "node", "update", "--availability", "active", other.Name)
}

// openOnDisk opens a file in the database's volume. A write to it stands for one that the host has queued, which
// no lease can stop. The open file also prevents a clean unmount, so whatever the host has not flushed is lost.
func (s *fencedSite) openOnDisk(t *testing.T, h *lab.Host) *os.File {
	t.Helper()
	pid := harness.EngineDocker(t, h, "inspect", "--format", "{{.State.Pid}}", s.ContainerOf(t, h, "bank_db"))
	path := fmt.Sprintf("/proc/%d/root/proc/%s/root/data/queued", h.Daemon().PID(), pid)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o600)
	harness.Must(t, err)
	return file
}

func (s *fencedSite) checkRows(t *testing.T, when string) {
	t.Helper()
	if err := s.rows.check(t.Context()); err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	t.Logf("%s: %d rows are acknowledged, and none is missing", when, s.rows.count(t))
}
