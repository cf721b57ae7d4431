//go:build docker

package volume

import (
	"fmt"
	"testing"
	"time"

	"shoal/integration/harness"
)

// BenchmarkStuckAttachment starts a service with a new disk on h2, in turn with and without an attachment that is stuck on h1.
func BenchmarkStuckAttachment(b *testing.B) {
	c := newCloud(b)
	remove := func(name string) {
		c.run(b, "shoal service rm "+name)
		c.purge(b, name)
	}
	count := 0
	start := func(string) float64 {
		count++
		name := fmt.Sprint("new", count)
		c.run(b, "shoal volume create --class cloud --size 320M "+name)
		defer remove(name)
		began := time.Now()
		c.mount(b, name, "--constraint node.hostname==h2")
		return harness.Milliseconds(time.Since(began))
	}
	startBesideStuck := func(string) float64 {
		name := fmt.Sprint("stuck", count)
		end := c.blockAttachment(b, name)
		defer remove(name)
		defer end()
		return start("")
	}
	start("") // the first one also warms caches
	figures := harness.Interleave(b, 0, harness.Way{Name: "stuck", Measure: startBesideStuck}, harness.Way{Name: "alone", Measure: start})
	figures.Report(b, 1, "ms")
	b.ReportMetric(figures.Ratio("stuck", "alone"), "ratio-alone")
}
