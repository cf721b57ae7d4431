package logstore

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/tasklog"
)

// BenchmarkSearch finds one line in 200 MB of saved access logs, and compares the speed with that of zstdgrep.
// That starts processes for each file, so one pipe of zstdcat and grep is measured too.
func BenchmarkSearch(b *testing.B) {
	if _, err := exec.LookPath("zstdgrep"); err != nil {
		b.Skip("needs zstdgrep")
	}
	n := newNode(b, nil)
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // repeatable
	for task := range 8 {
		lines := make([]string, 170_000)
		for i := range lines {
			lines[i] = fmt.Sprintf(`10.0.%d.%d "GET /orders/%d HTTP/1.1" 200 %d %dms request_id=%016x "Mozilla/5.0 (X11; Linux x86_64)"`,
				random.IntN(256), random.IntN(256), random.IntN(100_000), random.IntN(10_000), random.IntN(300), random.Uint64())
		}
		if task == 5 {
			lines[100_000] = "payment failed for order 4711"
		}
		n.run(fmt.Sprint(task), "web", lines...)
		n.remove(fmt.Sprint(task))
	}
	paths, _ := n.files()
	for name, pattern := range map[string]string{"text": "order 4711", "expression": "(failed|refused).*4711", "any-case": "(?i)ORDER 4711"} {
		b.Run(name, func(b *testing.B) {
			args := []string{"-E", pattern}
			if plain, ignoresCase := strings.CutPrefix(pattern, "(?i)"); ignoresCase {
				args = []string{"-i", plain}
			}
			var own, baseline, piped time.Duration
			for b.Loop() {
				start := time.Now()
				found := n.search("web", tasklog.Filter{Since: start.Add(-time.Hour), Grep: pattern})
				own += time.Since(start)
				start = time.Now()
				out, _ := exec.CommandContext(b.Context(), "zstdgrep", append(args, paths...)...).Output() // it fails for files without a match
				baseline += time.Since(start)
				start = time.Now()
				script := `option=$1 pattern=$2; shift 2; zstdcat "$@" | grep "$option" "$pattern"`
				if err := exec.CommandContext(b.Context(), "sh", slices.Concat([]string{"-c", script, "sh"}, args, paths)...).Run(); err != nil {
					b.Fatal(err)
				}
				piped += time.Since(start)
				if len(found.texts) != 1 || strings.Count(string(out), "\n") != 1 {
					b.Fatalf("found %q, and zstdgrep %q", found.texts, out)
				}
			}
			b.ReportMetric(baseline.Seconds()/own.Seconds(), "speed/zstdgrep")
			b.ReportMetric(piped.Seconds()/own.Seconds(), "speed/pipe")
		})
	}
}
