//go:build docker

package integration

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

const fastProbe = ",period=200ms,failure-threshold=2"

func TestProbes(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 2, 1)
	h := s.Host(1)
	shoal(t, h, "network", "create", "front")
	shoal(t, h, "network", "create", "--internal", "inside")
	const ready = " --readiness-probe http=8080,path=/healthz" + fastProbe
	s.createService(t, "web", "--mode global --network front -p 8080:8080 -e ECHO_ADDR=:7000 --hostname web-{{.Node.Hostname}} --liveness-probe tcp=8080"+fastProbe+ready)
	s.createService(t, "local", "--network front -e ADDR=127.0.0.1:8080"+ready)
	s.createService(t, "internal", "--network inside -e LISTEN_DELAY=1s --startup-probe tcp=8080,period=200ms,failure-threshold=100"+ready)
	s.createService(t, "bridged", ready)
	s.createService(t, "published", "-p 8081:8080"+ready)
	s.createService(t, "hosted", "--network host -e ADDR=:8090 --readiness-probe tcp=8090")
	s.converged(t, h, "web", 2)
	for _, service := range []string{"internal", "bridged", "published", "hosted"} {
		s.converged(t, h, service, 1)
	}
	awaitOutput(t, h, "why local", "waiting for readiness probe: HTTP port 8080: connection refused")
	t.Run("readiness", func(t *testing.T) { readinessRemovesTraffic(t, s) })
	t.Run("liveness", func(t *testing.T) {
		task := s.runService(t, h, "fragile", "--network front --liveness-probe http=8080,path=/healthz,initial-delay=1s"+fastProbe)
		task.setHealthy(t, false)
		awaitOutput(t, h, "service ps --no-trunc fragile", "liveness probe failed: HTTP port 8080: status 503")
		s.converged(t, h, "fragile", 1)
	})
	t.Run("exec", func(t *testing.T) {
		shoal(t, h, "service", "create", "-d", "--name", "hanging", "--constraint", "node.hostname==h1", "--network", "front",
			"--startup-probe", "exec=/bin/web exit 0", "--readiness-probe", "exec=/bin/web sleep 1000,period=500ms,timeout=500ms", image)
		awaitOutput(t, h, "why hanging", "waiting for readiness probe: timed out after 500ms")
		pass(t, 4*time.Second)
		if top := docker(t, h, "top", s.containerOf(t, h, "hanging")); strings.Count(top, "sleep 1000") > 3 {
			t.Errorf("commands that timed out keep running:\n%s", top)
		}
	})
}

// awaitOutput waits until a shoal command prints want.
func awaitOutput(t testing.TB, h *lab.Host, command, want string) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%q from %s", want, command), func() (string, bool) {
		out := shoal(t, h, strings.Fields(command)...)
		return out, strings.Contains(out, want)
	})
}

// setHealthy decides the status of /healthz of the sample program in ns.
func (ns namespace) setHealthy(t testing.TB, healthy bool) {
	t.Helper()
	ns.reaches(t, "127.0.0.1:8080", "hello")
	conn, err := ns.dial("tcp", "127.0.0.1:8080")
	ok(t, err)
	defer conn.Close()
	fmt.Fprintf(conn, "PUT /healthz?ok=%v HTTP/1.0\r\n\r\n", healthy)
	_, err = io.ReadAll(conn)
	ok(t, err)
}

func readinessRemovesTraffic(t *testing.T, s *site) {
	h1, h2 := s.Host(1), s.Host(2)
	first, second := s.taskNamespace(t, h1, "web"), s.taskNamespace(t, h2, "web")
	containers := func() string { return s.containerOf(t, h1, "web") + s.containerOf(t, h2, "web") }
	before, vip := containers(), s.vip(t, "web", "front")
	echo := first.echoFrom(t, at(vip, 7000), "web-h2")

	second.setHealthy(t, false)
	awaitOutput(t, h1, "service ps --no-trunc web", "not ready: readiness probe failed: HTTP port 8080: status 503")
	awaitOutput(t, h1, "service ls --filter name=web", "1/2")
	onlyFirstServes := func() {
		for _, ns := range []namespace{first, second} {
			ns.resolves(t, "tasks.web", first.addrs(t, "eth0")[0])
		}
		for range 10 {
			for addr, from := range map[string]namespace{vip: second, h1.Addr: outside, h2.Addr: outside} {
				if page, err := from.get(at(addr, 8080)); !strings.Contains(page, "web-h1") {
					t.Fatalf("%s: %q, error %v; want the ready task", addr, page, err)
				}
			}
		}
	}
	onlyFirstServes()
	for _, h := range []*lab.Host{h2, h1} {
		ok(t, h.Daemon().Stop(t.Context()))
		restartDaemon(t, h)
		s.awaitReady(t, h1, 2)
	}
	pass(t, 2*time.Second)
	onlyFirstServes()
	if line := echo(); !strings.Contains(line, "web-h2") {
		t.Errorf("the open connection to the task ended: %q", line)
	}

	second.setHealthy(t, true)
	first.reaches(t, at(vip, 8080), "web-h2")
	outside.reaches(t, at(h1.Addr, 8080), "web-h2")
	events := docker(t, h1, "events", "--since", "10m", "--until=-2s", "--filter", "event=readiness") // in the future: whole seconds
	if strings.Count(events, "ready=false") > 1 || strings.Count(events, "ready=true") != 1 || containers() != before {
		t.Errorf("readiness flapped or a task was replaced:\n%s", events)
	}
}

// echoFrom connects to addr until the task named host responds. The result sends a line on that
// connection and returns the response.
func (ns namespace) echoFrom(t *testing.T, addr, host string) (echo func() string) {
	waitFor(t, "a connection to "+host, func() (string, bool) {
		conn, err := ns.dial("tcp", addr)
		if err != nil {
			return err.Error(), false
		}
		t.Cleanup(func() { conn.Close() })
		echo = func() string {
			conn.SetDeadline(time.Now().Add(attemptTime))
			fmt.Fprintln(conn, "ping")
			line, _ := bufio.NewReader(conn).ReadString('\n')
			return line
		}
		line := echo()
		return line, strings.Contains(line, host)
	})
	return echo
}

// BenchmarkReadinessRemoval measures the time from a task's failure until the VIP, the published
// port and DNS omit it on every node. It includes up to one probe period of 100 ms.
func BenchmarkReadinessRemoval(b *testing.B) {
	s := formSite(b, 5, 3)
	h := s.Host(5)
	shoal(b, s.Host(1), "network", "create", "front")
	s.createService(b, "client", "--mode global --network front")
	s.createService(b, "web", "--network front -p 8080:8080 --constraint node.hostname==h5 --readiness-probe http=8080,path=/healthz,period=100ms,failure-threshold=1")
	s.converged(b, s.Host(1), "client", 5)
	s.converged(b, s.Host(1), "web", 1)
	task, vip := s.taskNamespace(b, h, "web"), s.vip(b, "web", "front")
	var paths []func() bool
	for _, h := range s.Hosts() {
		client := s.taskNamespace(b, h, "client")
		paths = append(paths,
			func() bool { return client.accepts(at(vip, 8080)) },
			func() bool { return outside.accepts(at(h.Addr, 8080)) },
			func() bool {
				addrs, err := client.resolve(b.Context(), "tasks.web")
				return err != nil || len(addrs) > 0
			})
	}
	await := func(serves bool) {
		var group sync.WaitGroup
		deadline := time.Now().Add(patience)
		for _, path := range paths {
			group.Go(func() {
				for tick := time.Tick(20 * time.Millisecond); path() != serves && time.Now().Before(deadline); {
					<-tick
				}
			})
		}
		if group.Wait(); time.Now().After(deadline) {
			b.Fatalf("not all paths have serves=%v", serves)
		}
	}
	var times []time.Duration
	for b.Loop() {
		await(true)
		began := time.Now()
		task.setHealthy(b, false)
		await(false)
		times = append(times, time.Since(began))
		task.setHealthy(b, true)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(median(times).Milliseconds()), "ms-median")
	b.ReportMetric(float64(slices.Max(times).Milliseconds()), "ms-max")
}

func (ns namespace) accepts(addr string) bool {
	conn, err := ns.dial("tcp", addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// BenchmarkProbeCPU measures the CPU time of a worker's daemon, in percent of a core, with 20 tasks
// that have no probes, and with 200 HTTP probes a second.
func BenchmarkProbeCPU(b *testing.B) {
	const window = 20 * time.Second
	s := formSite(b, 2, 1)
	h := s.Host(2)
	shoal(b, s.Host(1), "network", "create", "front")
	measure := func(name, flags string) float64 {
		s.createService(b, name, "--replicas 20 --network front --constraint node.hostname==h2 "+flags)
		s.converged(b, s.Host(1), name, 20)
		pass(b, 3*time.Second)
		before := metric(b, h, "process_cpu_seconds_total")
		pass(b, window)
		return (metric(b, h, "process_cpu_seconds_total") - before) / window.Seconds() * 100
	}
	idle := measure("plain", "")
	probed := measure("probed", "--readiness-probe http=8080,path=/healthz,period=100ms")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(idle, "%core-idle")
	b.ReportMetric(probed-idle, "%core-probes")
}
