//go:build docker

package autoscaling

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	shoalclient "shoal/api/client"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

// scaled is the autoscaler of one service, seen through one host.
type scaled struct {
	tb      testing.TB
	client  *shoalclient.Client
	service string
}

func autoscalerOf(tb testing.TB, via *lab.Host, service string) scaled {
	tb.Helper()
	c, err := shoalclient.New(shoalclient.Config{Host: "unix://" + via.ShoalSocket()})
	harness.Must(tb, err)
	tb.Cleanup(func() { c.Close() })
	return scaled{tb, c, service}
}

func (s scaled) await(what string, cond func(autoscale.Status) bool) {
	s.tb.Helper()
	harness.WaitFor(s.tb, what, func() (string, bool) {
		status, err := s.client.InspectAutoscaler(s.tb.Context(), s.service)
		return fmt.Sprintf("%d/%d %s %s %v %s %v", status.Running, status.Replicas, status.State, status.Message, status.Signals, status.Limit, err),
			err == nil && cond(status)
	})
}

func (s scaled) awaitReplicas(n int) {
	s.tb.Helper()
	s.await(fmt.Sprint(n, " replicas"), func(st autoscale.Status) bool { return st.Replicas == n && st.Running == n })
}

// burn sends requests to port 8080 that each use 10 ms of CPU time.
func burn(tb testing.TB, h *lab.Host, rate float64) (end func() load.Report) {
	ctx, stop := context.WithCancel(tb.Context())
	done := make(chan load.Report, 1)
	go func() {
		url := "http://" + net.JoinHostPort(h.Addr, "8080") + "/burn?ms=10"
		r, err := load.Run(ctx, load.Config{URLs: []string{url}, Rate: rate, Timeout: 30 * time.Second})
		if err != nil {
			tb.Error(err)
		}
		done <- r
	}()
	return func() load.Report {
		stop()
		return <-done
	}
}

func createAutoscaled(tb testing.TB, s *harness.Site, policy string) scaled {
	tb.Helper()
	harness.Shoal(tb, s.Host(1), "network", "create", "elastic")
	web := harness.WebSpec(tb, s, "elastic", 1, "elastic")
	web.Labels = map[string]string{autoscale.Label: policy}
	// No health check keeps traffic from a new task that does not listen yet.
	web.TaskTemplate.ContainerSpec.Healthcheck, web.TaskTemplate.ContainerSpec.Env = nil, []string{"LISTEN_DELAY=1s"}
	harness.Create(tb, s.API[s.Host(1)], web)
	a := autoscalerOf(tb, s.Host(1), "elastic")
	a.awaitReplicas(1)
	return a
}

// labServer serves a handler at an address that lab hosts reach.
func labServer(t *testing.T, s *harness.Site, h http.HandlerFunc) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(s.GatewayAddr(), "0"))
	harness.Must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func startPrometheus(t *testing.T, h *lab.Host, target string) *lab.Process {
	t.Helper()
	config := filepath.Join(h.Dir, "prometheus.yaml")
	harness.Must(t, os.WriteFile(config, fmt.Appendf(nil, "scrape_configs: [{job_name: app, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]\n", target), 0o600))
	p, err := h.Start(t.Context(), "prometheus", "prometheus", "--config.file", config, "--storage.tsdb.path", filepath.Join(h.Dir, "tsdb"))
	harness.Must(t, err)
	return p
}

// Debian's Prometheus drives a stack that the stock CLI deploys, through a redeploy, a
// shortage of capacity, a leader kill and the loss of Prometheus.
func TestAutoscalingOnPrometheus(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	var waiting atomic.Int64
	var notified atomic.Pointer[autoscale.Notification]
	app := labServer(t, s, func(w http.ResponseWriter, r *http.Request) {
		var n autoscale.Notification
		if json.NewDecoder(r.Body).Decode(&n) == nil {
			notified.Store(&n)
		}
		fmt.Fprintf(w, "waiting{queue=\"a\"} %d\nwaiting{queue=\"b\"} 5\n", waiting.Load())
	})
	leader := s.Leader(t, s.Host(1))
	via := harness.Others(s.Hosts(), leader)[0]
	prometheus := startPrometheus(t, via, strings.TrimPrefix(app, "http://"))
	policy := fmt.Sprintf(`prometheus=http://%s:9090,query=sum(waiting{job="app",queue=~"a|b"}),per-replica=10,max=9,down-window=10s,webhook=%s`, via.Addr, app)
	file := filepath.Join(via.Dir, "compose.yaml")
	harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, `{version: "3.8", services: {web: {image: %q, command: [/bin/web, serve], deploy: {
  replicas: 1, placement: {max_replicas_per_node: 2}, labels: {shoal.autoscale: %q}}}}}`, harness.Image, policy), 0o600))
	deploy := func() { harness.Docker(t, via, "stack", "deploy", "--resolve-image", "never", "-c", file, "shop") }
	spare := s.NodeID(t, leader)
	harness.SetAvailability(t, s.API[via], spare, swarm.NodeAvailabilityDrain)
	deploy()
	a := autoscalerOf(t, via, "shop_web")

	waiting.Store(55)
	a.awaitReplicas(4)
	harness.WaitFor(t, "the webhook", func() (string, bool) {
		n := notified.Load()
		return fmt.Sprint(n), n != nil && n.Shortfall.Replicas == 2
	})
	harness.SetAvailability(t, s.API[via], spare, swarm.NodeAvailabilityActive)
	a.awaitReplicas(6)
	deploy()
	if out := harness.Docker(t, via, "service", "inspect", "-f", "{{.Spec.Mode.Replicated.Replicas}}", "shop_web"); out != "6" {
		t.Errorf("%s replicas after a redeploy", out)
	}

	waiting.Store(25)
	harness.Must(t, leader.Daemon().Kill9())
	a.awaitReplicas(3)
	harness.Must(t, prometheus.Kill9())
	a.await("the failure", func(st autoscale.Status) bool { return st.State == autoscale.Failing && st.Replicas == 3 })
	harness.Docker(t, via, "service", "scale", "--detach", "shop_web=4")
	history, err := a.client.ScalingHistory(t.Context(), "shop_web")
	harness.Must(t, err)
	if !slices.ContainsFunc(history, func(d autoscale.Decision) bool { return d.Action == autoscale.ActionManual && d.To == 4 }) {
		t.Errorf("scaling by hand is not in the history: %+v", history)
	}
}

// BenchmarkScaleUpDecision is the time from a step in CPU load to the decision to grow.
// The baseline is the default period of Kubernetes' autoscaler, 15 s.
func BenchmarkScaleUpDecision(b *testing.B) {
	s := harness.FormSite(b, 2, 1)
	a := createAutoscaled(b, s, "cpu=0.25,max=2,down-window=0s")
	var total, worst time.Duration
	for b.Loop() {
		a.await("one idle task", func(st autoscale.Status) bool {
			return st.Replicas == 1 && len(st.Signals) == 1 && st.Signals[0].Error == "" && st.Signals[0].Value < 0.05
		})
		start, end := time.Now(), burn(b, s.Host(2), 50)
		a.await("growth", func(st autoscale.Status) bool { return st.Replicas == 2 })
		took := time.Since(start)
		total, worst = total+took, max(worst, took)
		harness.NoRequestFailed(b, s, end())
	}
	b.ReportMetric(total.Seconds()/float64(b.N), "s/decision")
	b.ReportMetric(worst.Seconds(), "s/worst")
	b.ReportMetric(total.Seconds()/float64(b.N)/15, "x-hpa-period")
}
