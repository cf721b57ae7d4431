package harness

import (
	"testing"

	"github.com/docker/go-units"
	"github.com/prometheus/procfs"

	"shoal/integration/lab"
)

// Memory is the resident memory of a process, in MiB.
type Memory struct {
	Resident, Anonymous, Peak float64
}

// MemoryOf reads the memory of a running process.
func MemoryOf(t testing.TB, p *lab.Process) Memory {
	t.Helper()
	process, err := procfs.NewProc(p.PID())
	Must(t, err)
	status, err := process.NewStatus()
	Must(t, err)
	return Memory{
		Resident:  float64(status.VmRSS) / units.MiB,
		Anonymous: float64(status.RssAnon) / units.MiB,
		Peak:      float64(status.VmHWM) / units.MiB,
	}
}
