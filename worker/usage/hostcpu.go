package usage

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// hostCPU is the usage of all processes between the last two measurements. It is safe for concurrent use.
type hostCPU struct {
	mu             sync.Mutex
	last           cpuTicks
	cpus, nanoCPUs int64 // zero: unknown
}

type cpuTicks struct{ busy, total, cpus int64 }

func (h *hostCPU) measure(root string) {
	if root == "" {
		return
	}
	text, _ := os.ReadFile(filepath.Join(root, "proc/stat")) //nolint:gosec // a fixed name; without it, the usage is unknown
	next := parseCPUTicks(string(text))
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.last
	h.last = next
	h.cpus = 0
	h.nanoCPUs = 0
	if last.total == 0 || next.total <= last.total {
		return
	}
	share := float64(next.busy-last.busy) / float64(next.total-last.total)
	h.cpus = next.cpus
	h.nanoCPUs = int64(min(max(share, 0), 1) * float64(next.cpus) * 1e9)
}

func (h *hostCPU) current() (cpus, nanoCPUs int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cpus, h.nanoCPUs
}

// parseCPUTicks reads proc_stat(5). Time that a hypervisor steals counts as busy, because no task can use it.
func parseCPUTicks(stat string) (ticks cpuTicks) {
	const idle, iowait, steal = 4, 5, 8 // the columns of guests follow, which are part of the earlier ones
	for line := range strings.Lines(stat) {
		if !strings.HasPrefix(line, "cpu") {
			break
		}
		fields := strings.Fields(line)
		if fields[0] != "cpu" {
			ticks.cpus++
			continue
		}
		for column := 1; column <= steal && column < len(fields); column++ {
			n, _ := strconv.ParseInt(fields[column], 10, 64) // the kernel writes numbers
			ticks.total += n
			if column != idle && column != iowait {
				ticks.busy += n
			}
		}
	}
	return ticks
}
