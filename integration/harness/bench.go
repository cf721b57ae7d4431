package harness

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
)

// Rounds is how often a benchmark measures each alternative.
const Rounds = 5

// BenchTime is d, or what SHOAL_BENCH_SECONDS says: a few show that it works.
func BenchTime(b *testing.B, d time.Duration) time.Duration {
	b.Helper()
	text := os.Getenv("SHOAL_BENCH_SECONDS")
	if text == "" {
		return d
	}
	seconds, err := strconv.ParseFloat(text, 64)
	Must(b, err)
	return time.Duration(seconds * float64(time.Second))
}

// Way is one of several to the same backend, and what is measured on it.
type Way struct {
	Name    string
	Measure func(seconds string) float64
}

// Figures are what was measured, by way and round.
type Figures map[string][]float64

// Interleave measures each way in turn, in every other round backwards, so that
// what the machine does besides is in all.
func Interleave(b *testing.B, total time.Duration, ways ...Way) Figures {
	b.Helper()
	seconds := fmt.Sprintf("%.2f", BenchTime(b, total).Seconds()/Rounds)
	f := Figures{}
	for round := range Rounds {
		turn := slices.Clone(ways)
		if round%2 == 1 {
			slices.Reverse(turn)
		}
		for _, w := range turn {
			f[w.Name] = append(f[w.Name], w.Measure(seconds))
		}
	}
	return f
}

// Report gives the median of each way, divided by unit, and says all.
func (f Figures) Report(b *testing.B, per float64, unit string) {
	b.Helper()
	b.ReportMetric(0, "ns/op") // says nothing here
	for name, list := range f {
		b.Logf("%s: %.0f", name, list)
		b.ReportMetric(Median(slices.Clone(list))/per, unit+"-"+name)
	}
}

// Ratio is how one way does beside another: the median over the rounds, since
// the two of a round had the same machine to share.
func (f Figures) Ratio(way, baseline string) float64 {
	var list []float64
	for round := range f[way] {
		list = append(list, f[way][round]/f[baseline][round])
	}
	return Median(list)
}

// Compare runs a benchmark on a lab where shoal has formed the cluster, and on
// one where Docker Swarm has. Each runs once: it takes its own times.
func Compare(b *testing.B, hosts, managers int, run func(b *testing.B, s *Site)) {
	b.Helper()
	b.Run("shoal", func(b *testing.B) {
		run(b, FormSite(b, hosts, managers))
		b.ReportMetric(0, "ns/op") // says nothing here
	})
	b.Run("swarm", func(b *testing.B) {
		run(b, FormSwarmSite(b, hosts, managers))
		b.ReportMetric(0, "ns/op")
	})
}

// FormSwarmSite is FormSite with Docker Swarm.
func FormSwarmSite(b *testing.B, hosts, managers int) *Site {
	b.Helper()
	s := NewSite(b, hosts)
	Must(b, s.FormSwarm(b.Context(), managers))
	s.API, s.Swarm = s.Engines, true
	s.AwaitReady(b, s.Host(1), hosts)
	return s
}

// Median sorts a list.
func Median[T cmp.Ordered](list []T) T {
	slices.Sort(list)
	return list[len(list)/2]
}

// Milliseconds returns d as a number for a benchmark report.
func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// RemoveExited removes what finished tasks left, so that rounds are alike.
func RemoveExited(b *testing.B, s *Site) {
	b.Helper()
	for _, h := range s.Hosts() {
		list, err := s.Engines[h].ContainerList(b.Context(), container.ListOptions{All: true})
		Must(b, err)
		for _, c := range list {
			if c.State == container.StateExited {
				_ = s.Engines[h].ContainerRemove(b.Context(), c.ID, container.RemoveOptions{}) // it may be on its way out
			}
		}
	}
}
