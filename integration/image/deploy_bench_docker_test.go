//go:build docker

package image

import (
	"crypto/rand"
	"testing"

	"shoal/integration/harness"
)

// BenchmarkChangedLine deploys one changed line on top of a 300 MB image, and a changed variable, to three
// replicas on three managers. It times the whole command with its build: on a manager, and from a pipeline
// that has the addresses of all three. Quick replaces all replicas at once and without a monitor period.
func BenchmarkChangedLine(b *testing.B) {
	const ballast = 300e6
	s := harness.FormSite(b, 4, 3)
	b.Run("Manager", func(b *testing.B) {
		compareDeploys(b, newProject(b, s, s.Host(1), "direct", ballast, lineCompose))
	})
	b.Run("Quick", func(b *testing.B) {
		compareDeploys(b, newProject(b, s, s.Host(1), "quick", ballast, lineCompose+quickUpdates))
	})
	b.Run("Pipeline", func(b *testing.B) {
		p := newProject(b, s, s.Host(4), "piped", ballast, lineCompose)
		p.useToken(b, s.Hosts()[:3]...)
		compareDeploys(b, p)
	})
}

func compareDeploys(b *testing.B, p *project) {
	line := "first"
	setting := "0"
	b.ReportMetric(harness.Milliseconds(p.deploy(b, line, setting).took), "ms-first")
	defer p.run(b, "shoal stack rm "+p.stack)
	bytes := harness.Figures{}
	way := func(name string, change func()) harness.Way {
		return harness.Way{Name: name, Measure: func(string) float64 {
			change()
			d := p.deploy(b, line, setting)
			bytes["to-a-node-"+name] = append(bytes["to-a-node-"+name], float64(d.received))
			if p.prelude != "" {
				bytes["from-client-"+name] = append(bytes["from-client-"+name], float64(d.sent))
			}
			return harness.Milliseconds(d.took)
		}}
	}
	times := harness.Interleave(b, 0,
		way("line", func() { line = rand.Text() }),
		way("variable", func() { setting = rand.Text() }),
		way("unchanged", func() {}))
	p.serves(b, line)
	times.Report(b, 1, "ms")
	bytes.Report(b, 1e6, "MB")
	b.ReportMetric(times.Ratio("line", "variable"), "ratio-line")
}
