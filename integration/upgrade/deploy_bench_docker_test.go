//go:build docker

package upgrade

import (
	"fmt"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// BenchmarkGoodDeploy compares the update of a routed service with the last release that does not judge responses.
func BenchmarkGoodDeploy(b *testing.B) {
	const file = `services: {web: {image: "%s", environment: [VERSION=%d], x-route: "shop.test:8080,tls=off"}}`
	way := func(name, program string) harness.Way {
		site := harness.NewSiteOf(b, lab.Config{Hosts: 3, Shoal: program})
		harness.Must(b, site.FormShoal(b.Context(), 3))
		h := site.Host(1)
		site.AwaitReady(b, h, 3)
		version := 0
		deploy := func(string) float64 {
			version++
			began := time.Now()
			content := harness.Quoted(fmt.Sprintf(file, harness.Image, version))
			harness.OnHost(b, h, "echo %s | %s -H unix://%s deploy --resolve-image never -c - shop", content, program, h.ShoalSocket())
			return harness.Milliseconds(time.Since(began))
		}
		deploy("")
		return harness.Way{Name: name, Measure: deploy}
	}
	figures := harness.Interleave(b, 0, way("released", releasedProgram(b, lastRelease)), way("current", harness.ShoalBin(b)))
	figures.Report(b, 1, "ms")
	b.ReportMetric(figures.Ratio("current", "released"), "current/released")
}
