//go:build docker

package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// allHelpersCompose needs the proxy, DNS, the socket helper and the guard of leases.
const allHelpersCompose = `services:
  web:
    image: ` + harness.Image + `
    x-route: web.test:8080
    volumes: ["/var/run/docker.sock:/var/run/docker.sock", "data:/data"]
volumes:
  data:
    x-claim: {access: single-writer, standby: {every: 15s}, failover: {after: 30s, max_loss: 90s}}
`

// BenchmarkNodeMemory measures the resident memory of a manager's daemon with all four helper processes.
// The helpers must run one copy of the binary, whose pages then count once.
func BenchmarkNodeMemory(b *testing.B) {
	const helperCount = 4
	s := harness.FormSite(b, 3, 3)
	file := filepath.Join(b.TempDir(), "compose.yaml")
	harness.Must(b, os.WriteFile(file, []byte(allHelpersCompose), 0o600))
	harness.Shoal(b, s.Host(1), "stack", "deploy", "--resolve-image", "never", "-c", file, "all")
	const helperNames = "^shoal-(ingress|dns|sockets|guard)"
	var host *lab.Host
	harness.WaitFor(b, "a node with all helpers", func() (string, bool) {
		i := slices.IndexFunc(s.Hosts(), func(h *lab.Host) bool { return len(memoryOf(b, h, helperNames)) == helperCount })
		host = s.Hosts()[max(i, 0)]
		return "none", i >= 0
	})
	harness.Hold(b, 20*time.Second)

	helpers := memoryOf(b, host, helperNames)
	var anonymous, binary float64
	for _, helper := range helpers {
		if helper.program != helpers[0].program {
			b.Errorf("the helpers run several copies of the binary: %+v", helpers)
		}
		anonymous += helper.anonymous
		binary = max(binary, helper.mapped)
	}
	b.ReportMetric(harness.Metric(b, host, "process_resident_memory_bytes")/(1<<20), "MiB-daemon")
	b.ReportMetric(anonymous/1024, "MiB-helpers-anonymous")
	b.ReportMetric(binary/1024, "MiB-helpers-binary")
	b.ReportMetric(0, "ns/op")
}

type processMemory struct {
	program           string  // device and inode
	anonymous, mapped float64 // KiB
}

func memoryOf(b *testing.B, h *lab.Host, pattern string) (processes []processMemory) {
	b.Helper()
	out := harness.OnHost(b, h, `for pid in $(pgrep --ns $$ --nslist net -f '%s'); do
		echo $(stat -L -c %%d:%%i /proc/$pid/exe) $(awk '/^Rss(Anon|File)/ {print $2}' /proc/$pid/status); done`, pattern)
	for line := range strings.Lines(out) {
		var p processMemory
		_, err := fmt.Sscan(line, &p.program, &p.anonymous, &p.mapped)
		harness.Must(b, err)
		processes = append(processes, p)
	}
	return processes
}
