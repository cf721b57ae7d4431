//go:build docker

package autoscaling

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/integration/harness"
	"shoal/integration/load"
)

// TestAutoscaling scales a service on each kind of signal.
func TestAutoscaling(t *testing.T) {
	t.Parallel()
	harness.FormSite(t, 2, 1).Parallel(t, harness.Scenarios{
		"CPU":         scaleOnCPU,
		"Connections": scaleOnConnections,
		"Prometheus":  scaleOnPrometheus,
		"Requests":    scaleOnRequests,
		"Schedule":    scaleOnSchedule,
	})
}

// scaleOnCPU grows and shrinks a service, and no request fails.
func scaleOnCPU(t *testing.T, s *harness.Site) {
	a := createAutoscaled(t, s, "cpu=0.05,max=2,warmup=2s,down-window=4s")
	background := s.StartLoad(t, 10)
	heavy := burn(t, s.Host(2), 15)
	a.awaitReplicas(2)
	harness.NoRequestFailed(t, s, heavy())
	a.awaitReplicas(1)
	s.Converged(t, s.Host(1), "elastic", 1)
	harness.NoRequestFailed(t, s, background())
	harness.Contains(t, harness.Shoal(t, s.Host(1), "autoscale", "history", "elastic"), "cpu ")
}

// scaleOnConnections wakes a sleeping service, grows it, and lets it scale to zero again.
func scaleOnConnections(t *testing.T, s *harness.Site) {
	s.CreateService(t, "echo", "--label shoal.autoscale=connections=10,min=0,max=5,idle=10s,down-window=5s "+
		"--replicas 0 -p 7000:7000 -e ECHO_ADDR=:7000")
	var conns []net.Conn
	for i := range 30 {
		var conn net.Conn
		harness.WaitFor(t, "the port to be published", func() (string, bool) {
			var err error
			conn, err = harness.Outside.Connect("tcp", harness.At(s.Host(1+i%2).Addr, 7000))
			return fmt.Sprint(err), err == nil
		})
		defer conn.Close()
		conns = append(conns, conn)
	}
	s.Converged(t, s.Host(1), "echo", 3)
	harness.Hold(t, 10*time.Second)
	if n := s.DesiredReplicas(t, "echo"); n != 3 {
		t.Errorf("30 connections at 10 per replica led to %d replicas", n)
	}
	for _, conn := range conns {
		echoes(t, conn)
		conn.Close()
	}
	s.AwaitSleep(t, "echo")
	conn, err := harness.Outside.Connect("tcp", harness.At(s.Host(2).Addr, 7000))
	harness.Must(t, err)
	defer conn.Close()
	echoes(t, conn)
}

// scaleOnRequests wakes a service whose only entry is a route, grows it, and lets it scale to zero again.
func scaleOnRequests(t *testing.T, s *harness.Site) {
	s.CreateService(t, "routed", "--route *:8080,tls=off --autoscale rps=1,min=0,max=2,idle=2s -e LISTEN_DELAY=1s")
	s.AwaitSleep(t, "routed")
	urls := []string{"http://" + s.Host(1).Addr, "http://" + s.Host(2).Addr}
	report, err := load.Run(t.Context(), load.Config{URLs: urls, Rate: 40, Requests: 40, Timeout: time.Minute})
	harness.Must(t, err)
	if report.Failed > 0 {
		t.Errorf("requests failed: %v", report.Failures)
	}
	autoscalerOf(t, s.Host(1), "routed").await("a second replica", func(st autoscale.Status) bool { return st.Replicas == 2 })
	s.AwaitSleep(t, "routed")
}

func scaleOnPrometheus(t *testing.T, s *harness.Site) {
	var waiting atomic.Int64
	waiting.Store(15)
	app := labServer(t, s, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "waiting", waiting.Load()) })
	h := s.Host(2)
	startPrometheus(t, h, strings.TrimPrefix(app, "http://"))
	s.CreateService(t, "queue", "--label shoal.autoscale=prometheus=http://"+harness.At(h.Addr, 9090)+
		",query=sum(waiting),per-replica=10,max=9,down-window=1s")
	a := autoscalerOf(t, s.Host(1), "queue")
	a.awaitReplicas(2)
	waiting.Store(5)
	a.awaitReplicas(1)
}

func scaleOnSchedule(t *testing.T, s *harness.Site) {
	window := func(from time.Duration) string {
		start := time.Now().UTC().Add(from)
		return fmt.Sprintf("cpu=1,min=1,max=5,down-window=1s,warmup=1s,schedule=%s-%s,schedule-min=2",
			start.Format("15:04"), start.Add(2*time.Hour).Format("15:04"))
	}
	s.CreateService(t, "office", "--label shoal.autoscale="+window(-time.Hour))
	a := autoscalerOf(t, s.Host(1), "office")
	a.awaitReplicas(2)
	harness.Shoal(t, s.Host(1), "autoscale", "set", "office", window(time.Hour))
	a.awaitReplicas(1)
}
