package lab

import (
	"fmt"
	"os"
	"path/filepath"
)

// Favor gives a process that the lab has started about nine times the default CPU weight, where the kernel allows that.
//
// When 50 hosts start containers at once, an equal share of two cores is less than a manager needs while it is idle.
// On its own host, it would compete only with that host's containers.
func (p *Process) Favor() {
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", p.PID()), []byte("-10"), 0o600); err != nil {
		p.h.lab.log.Warn("the process keeps the default CPU weight", "error", err)
	}
}

// favorContainers gives the lab's containers eight times the default CPU weight, where the kernel allows that.
//
// They all share one cgroup, while the scheduler treats each engine and daemon of every lab as a group of its own.
// On a busy machine they would get a few percent of a core together, which no real host imposes, and requests
// to them would time out.
func (l *Lab) favorContainers() {
	dir := filepath.Join(cgroupRoot, "cpu", labName(l.num))
	file := "cpu.shares"
	weight := "8192"
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers")); err == nil { // version 2
		dir = filepath.Join(cgroupRoot, labName(l.num))
		file = "cpu.weight"
		weight = "800"
	}
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, file), []byte(weight), 0o600)
	}
	if err != nil {
		l.log.Debug("containers keep the default CPU weight", "error", err)
	}
}
