//go:build docker

package service

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

// lossless is the service that no request may miss while it changes.
const lossless = "site"

// under is how a site is changed while requests come in.
type under struct {
	rate                    float64 // requests per second, through all hosts
	updates, scales, drains int
	replicas                uint64
}

// TestNothingIsDropped changes a service in every way that must not be noticed.
func TestNothingIsDropped(t *testing.T) {
	tiertest.FullOnly(t)
	s := lossSite(t)
	r := changed(t, s, under{rate: 300, updates: 3, scales: 2, drains: 2, replicas: 4})
	t.Log(harness.DescribeLoad(r))
	harness.NoRequestFailed(t, s, r)
}

// BenchmarkNothingIsDropped does so as often as the goal says. SHOAL_RATE is for
// machines that cannot send and serve 2,000 requests a second on five hosts.
func BenchmarkNothingIsDropped(b *testing.B) {
	rate := float64(harness.Setting(b, "SHOAL_RATE", 2000))
	for b.Loop() {
		s := lossSite(b)
		start := time.Now()
		r := changed(b, s, under{rate: rate, updates: 50, scales: 20, drains: 20, replicas: 4})
		b.Logf("%s in %v", harness.DescribeLoad(r), time.Since(start))
		harness.NoRequestFailed(b, s, r)
		b.ReportMetric(r.Rate(), "requests/s")
		b.ReportMetric(float64(r.Failed), "failed")
		b.ReportMetric(float64(r.Resets), "resets")
		b.ReportMetric(float64(r.Sent), "sent")
		b.ReportMetric(float64(r.Latency.P99.Milliseconds()), "p99-ms")
	}
}

func lossSite(t testing.TB) *harness.Site {
	t.Helper()
	s := harness.FormSite(t, 5, 3)
	harness.Shoal(t, s.Host(1), "network", "create", "front")
	return s
}

// changed runs requests against all hosts while the service changes.
func changed(t testing.TB, s *harness.Site, u under) load.Report {
	t.Helper()
	via := s.Host(1)
	web := harness.WebSpec(t, s, lossless, u.replicas, "front")
	web.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, Order: swarm.UpdateOrderStartFirst, FailureAction: swarm.UpdateFailureActionPause, Monitor: time.Second}
	harness.Create(t, s.API[via], web)
	s.Converged(t, via, lossless, int(u.replicas)) //nolint:gosec // small
	end := s.StartLoad(t, u.rate)
	for i := range u.updates {
		newVersion(t, s, via, 2+i, int(u.replicas)) //nolint:gosec // small
	}
	for range u.scales {
		harness.Scale(t, s.API[via], lossless, 2*u.replicas)
		s.Converged(t, via, lossless, 2*int(u.replicas)) //nolint:gosec // small
		harness.Scale(t, s.API[via], lossless, u.replicas)
		s.Converged(t, via, lossless, int(u.replicas)) //nolint:gosec // small
	}
	for i := range u.drains {
		drained(t, s, via, s.Hosts()[i%len(s.Hosts())], int(u.replicas)) //nolint:gosec // small
	}
	return end()
}

// newVersion rolls an update out and waits for its end.
func newVersion(t testing.TB, s *harness.Site, via *lab.Host, version, replicas int) {
	t.Helper()
	harness.Update(t, s.API[via], lossless, func(spec *swarm.ServiceSpec) {
		env := spec.TaskTemplate.ContainerSpec.Env
		if len(env) > 0 && strings.HasPrefix(env[len(env)-1], "VERSION=") {
			env = env[:len(env)-1]
		}
		spec.TaskTemplate.ContainerSpec.Env = append(env, "VERSION="+strconv.Itoa(version))
	})
	harness.WaitFor(t, fmt.Sprintf("version %d to be rolled out", version), func() (string, bool) {
		svc, _, err := s.API[via].ServiceInspectWithRaw(t.Context(), lossless, swarm.ServiceInspectOptions{})
		if err != nil || svc.UpdateStatus == nil {
			return fmt.Sprint(err), false
		}
		return fmt.Sprint(svc.UpdateStatus.State, svc.UpdateStatus.Message), svc.UpdateStatus.State == swarm.UpdateStateCompleted
	})
	s.Converged(t, via, lossless, replicas)
}

// drained empties a node and lets it take tasks again.
func drained(t testing.TB, s *harness.Site, via, h *lab.Host, replicas int) {
	t.Helper()
	id := s.NodeID(t, h)
	harness.SetAvailability(t, s.API[via], id, swarm.NodeAvailabilityDrain)
	harness.WaitFor(t, h.Name+" to be empty", func() (string, bool) {
		ids, err := s.Running(t, lossless, h)
		return fmt.Sprint(ids, err), err == nil && len(ids) == 0
	})
	s.Converged(t, via, lossless, replicas)
	harness.SetAvailability(t, s.API[via], id, swarm.NodeAvailabilityActive)
	s.AwaitReady(t, via, len(s.Hosts()))
}
