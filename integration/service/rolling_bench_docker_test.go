//go:build docker

package service

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
)

func awaitState(b *testing.B, api *client.Client, service string, state swarm.UpdateState) {
	b.Helper()
	harness.Must(b, lab.WaitFor(b.Context(), 5*time.Minute, fmt.Sprintf("the update of %s to be %s", service, state), func() (string, bool) {
		s, _, err := api.ServiceInspectWithRaw(b.Context(), service, swarm.ServiceInspectOptions{})
		return fmt.Sprint(s.UpdateStatus, err), err == nil && s.UpdateStatus != nil && s.UpdateStatus.State == state
	}))
}

// BenchmarkSecretRotation sets a secret 200 times while requests come in, once
// every SHOAL_EVERY milliseconds. The service that has it follows, start-first;
// what comes while its update is under way goes into the next tasks.
func BenchmarkSecretRotation(b *testing.B) {
	s := harness.FormSite(b, 5, 3)
	b.ReportMetric(0, "ns/op")
	via := s.Host(1)
	harness.Shoal(b, via, "network", "create", "front")
	value := filepath.Join(b.TempDir(), "value")
	harness.Must(b, os.WriteFile(value, []byte("first"), 0o600))
	harness.Shoal(b, via, "secret", "create", "key", value)
	web := harness.WebSpec(b, s, "web", 3, "front")
	web.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, Order: swarm.UpdateOrderStartFirst, Monitor: time.Second}
	secret, _, err := s.API[via].SecretInspectWithRaw(b.Context(), "key")
	harness.Must(b, err)
	web.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{
		SecretID: secret.ID, SecretName: "key", File: &swarm.SecretReferenceFileTarget{Name: "key", UID: "0", GID: "0", Mode: 0o444},
	}}
	harness.Create(b, s.API[via], web)
	s.Converged(b, via, "web", 3)

	requests := underLoad(b, s, float64(harness.Setting(b, "SHOAL_RATE", 200)))
	start := time.Now()
	rotations := harness.Setting(b, "SHOAL_ROTATIONS", 200)
	every := time.NewTicker(time.Duration(harness.Setting(b, "SHOAL_EVERY", 1000)) * time.Millisecond)
	defer every.Stop()
	for i := range rotations {
		harness.Must(b, os.WriteFile(value, fmt.Append(nil, "value ", i), 0o600))
		harness.Shoal(b, via, "secret", "set", "--detach", "key", value)
		<-every.C
	}
	set := time.Since(start)
	awaitState(b, s.API[via], "web", swarm.UpdateStateCompleted)
	s.Converged(b, via, "web", 3)
	r := requests()
	b.Logf("%d rotations in %v, all of it %v: %s", rotations, set, time.Since(start), harness.DescribeLoad(r))
	harness.NoRequestFailed(b, s, r)
	b.ReportMetric(float64(rotations), "rotations")
	b.ReportMetric(r.Rate(), "requests/s")
	b.ReportMetric(float64(r.Failed), "failed")
	b.ReportMetric(float64(r.Resets), "resets")
	b.ReportMetric(float64(r.Latency.P99.Milliseconds()), "p99-ms")
}

// underLoad asks port 8080 of all hosts, once each has answered, until the
// function that it returns is called.
func underLoad(t testing.TB, s *harness.Site, rate float64) (stop func() load.Report) {
	t.Helper()
	var urls []string
	for _, h := range s.Hosts() {
		url := "http://" + net.JoinHostPort(h.Addr, "8080") + "/"
		urls = append(urls, url)
		harness.WaitFor(t, url+" to answer", func() (string, bool) {
			_, _, err := harness.Ask(t.Context(), url)
			return fmt.Sprint(err), err == nil
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	var report load.Report
	var client sync.WaitGroup
	client.Go(func() {
		r, err := load.Run(ctx, load.Config{URLs: urls, Rate: rate, KeepAlive: 0.5, Timeout: 10 * time.Second})
		if err != nil {
			t.Error(err)
		}
		report = r
	})
	return func() load.Report {
		cancel()
		client.Wait()
		return report
	}
}
