//go:build docker

package service

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

const (
	fastProbe = ",period=200ms,failure-threshold=2"
	ready     = " --readiness-probe http=8080,path=/healthz" + fastProbe
)

func probes(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	harness.Shoal(t, h, "network", "create", "front")
	harness.Shoal(t, h, "network", "create", "--internal", "inside")
	s.CreateService(t, "local", "--network front -e ADDR=127.0.0.1:8080"+ready)
	s.CreateService(t, "internal", "--network inside -e LISTEN_DELAY=1s --startup-probe tcp=8080,period=200ms,failure-threshold=100"+ready)
	s.CreateService(t, "bridged", ready)
	s.CreateService(t, "published", "-p 8081:8080"+ready)
	s.CreateService(t, "hosted", "--network host -e ADDR=:8090 --readiness-probe tcp=8090")
	for _, service := range []string{"internal", "bridged", "published", "hosted"} {
		s.Converged(t, h, service, 1)
	}
	harness.AwaitOutput(t, h, "why local", "waiting for readiness probe: HTTP port 8080: connection refused")
	t.Run("liveness", func(t *testing.T) {
		task := s.RunService(t, h, "fragile", "--network front --liveness-probe http=8080,path=/healthz,initial-delay=1s"+fastProbe)
		setHealthy(t, task, false)
		harness.AwaitOutput(t, h, "service ps --no-trunc fragile", "liveness probe failed: HTTP port 8080: status 503")
		s.Converged(t, h, "fragile", 1)
	})
	t.Run("exec", func(t *testing.T) {
		harness.Shoal(t, h, "service", "create", "-d", "--name", "hanging", "--constraint", "node.hostname==h1", "--network", "front",
			"--startup-probe", "exec=/bin/web exit 0", "--readiness-probe", "exec=/bin/web sleep 1000,period=2s,timeout=2s", harness.Image)
		harness.AwaitOutput(t, h, "why hanging", "waiting for readiness probe: timed out after 2s")
		awaitEndOfCommands(t, h, s.ContainerOf(t, h, "hanging"), "sleep 1000")
	})
}

// awaitEndOfCommands waits until it has seen three runs of a command in a container, and all three have ended.
func awaitEndOfCommands(t *testing.T, h *lab.Host, container, command string) {
	const runs = 3
	var seen []string
	harness.WaitFor(t, "the end of the commands that timed out", func() (string, bool) {
		top, running := harness.Docker(t, h, "top", container, "-o", "pid,args"), false
		for line := range strings.Lines(top) {
			pid, _, _ := strings.Cut(line, " ")
			if len(seen) < runs && strings.Contains(line, command) && !slices.Contains(seen, pid) {
				seen = append(seen, pid)
			}
			running = running || slices.Contains(seen, pid)
		}
		return top, len(seen) == runs && !running
	})
}

// setHealthy decides the status of /healthz of the sample program in ns.
func setHealthy(t testing.TB, ns harness.Namespace, healthy bool) {
	t.Helper()
	ns.Reaches(t, "127.0.0.1:8080", "hello")
	conn, err := ns.Dial("tcp", "127.0.0.1:8080")
	harness.Must(t, err)
	defer conn.Close()
	fmt.Fprintf(conn, "PUT /healthz?ok=%v HTTP/1.0\r\n\r\n", healthy)
	_, err = io.ReadAll(conn)
	harness.Must(t, err)
}

func readinessRemovesTraffic(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	began := time.Now()
	harness.Shoal(t, h1, "network", "create", "serving")
	s.CreateService(t, "web", "--mode global --network serving -p 8080:8080 -e ECHO_ADDR=:7000 --hostname web-{{.Node.Hostname}} "+
		"--liveness-probe tcp=8080"+fastProbe+ready)
	s.Converged(t, h1, "web", 2)
	first, second := s.TaskNamespace(t, h1, "web"), s.TaskNamespace(t, h2, "web")
	containers := func() string { return s.ContainerOf(t, h1, "web") + s.ContainerOf(t, h2, "web") }
	before, vip := containers(), s.VIP(t, "web", "serving")
	echo := echoFrom(t, first, harness.At(vip, 7000), "web-h2")

	setHealthy(t, second, false)
	harness.AwaitOutput(t, h1, "service ps --no-trunc web", "not ready: readiness probe failed: HTTP port 8080: status 503")
	harness.AwaitOutput(t, h1, "service ls --filter name=web", "1/2")
	onlyFirstServes := func() {
		for _, ns := range []harness.Namespace{first, second} {
			ns.Resolves(t, "tasks.web", first.Addrs(t, "eth0")[0])
		}
		for range 10 {
			for addr, from := range map[string]harness.Namespace{vip: second, h1.Addr: harness.Outside, h2.Addr: harness.Outside} {
				if page, err := from.Get(harness.At(addr, 8080)); !strings.Contains(page, "web-h1") {
					t.Fatalf("%s: %q, error %v; want the ready task", addr, page, err)
				}
			}
		}
	}
	onlyFirstServes()
	for _, h := range []*lab.Host{h2, h1} {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.StartDaemon(t, h)
		s.AwaitReady(t, h1, 2)
	}
	harness.Hold(t, 2*time.Second)
	onlyFirstServes()
	if line := echo(); !strings.Contains(line, "web-h2") {
		t.Errorf("the open connection to the task ended: %q", line)
	}

	setHealthy(t, second, true)
	first.Reaches(t, harness.At(vip, 8080), "web-h2")
	harness.Outside.Reaches(t, harness.At(h1.Addr, 8080), "web-h2")
	events := harness.Docker(t, h1, "events", "--since", began.Format(time.RFC3339Nano),
		"--until=-2s", "--filter", "event=readiness") // in the future: whole seconds
	if strings.Count(events, "ready=false") > 1 || strings.Count(events, "ready=true") != 1 || containers() != before {
		t.Errorf("readiness flapped or a task was replaced:\n%s", events)
	}
}

// echoFrom connects to addr until the task named host responds. The result sends a line on that
// connection and returns the response.
func echoFrom(t *testing.T, ns harness.Namespace, addr, host string) (echo func() string) {
	harness.WaitFor(t, "a connection to "+host, func() (string, bool) {
		conn, err := ns.Dial("tcp", addr)
		if err != nil {
			return err.Error(), false
		}
		t.Cleanup(func() { conn.Close() })
		echo = func() string {
			conn.SetDeadline(time.Now().Add(harness.AttemptTime))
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
	s := harness.FormSite(b, 5, 3)
	h := s.Host(5)
	harness.Shoal(b, s.Host(1), "network", "create", "front")
	s.CreateService(b, "client", "--mode global --network front")
	s.CreateService(b, "web", "--network front -p 8080:8080 --constraint node.hostname==h5 --readiness-probe http=8080,path=/healthz,period=100ms,failure-threshold=1")
	s.Converged(b, s.Host(1), "client", 5)
	s.Converged(b, s.Host(1), "web", 1)
	task, vip := s.TaskNamespace(b, h, "web"), s.VIP(b, "web", "front")
	var paths []func() bool
	for _, h := range s.Hosts() {
		client := s.TaskNamespace(b, h, "client")
		paths = append(paths,
			func() bool { return client.Accepts(harness.At(vip, 8080)) },
			func() bool { return harness.Outside.Accepts(harness.At(h.Addr, 8080)) },
			func() bool {
				addrs, err := client.Resolve(b.Context(), "tasks.web")
				return err != nil || len(addrs) > 0
			})
	}
	await := func(serves bool) {
		var group sync.WaitGroup
		deadline := time.Now().Add(harness.Patience)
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
		setHealthy(b, task, false)
		await(false)
		times = append(times, time.Since(began))
		setHealthy(b, task, true)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(harness.Median(times).Milliseconds()), "ms-median")
	b.ReportMetric(float64(slices.Max(times).Milliseconds()), "ms-max")
}

// BenchmarkProbeCPU measures the CPU time of a worker's daemon, in percent of a core, with 20 tasks
// that have no probes, and with 200 HTTP probes a second.
func BenchmarkProbeCPU(b *testing.B) {
	const window = 20 * time.Second
	s := harness.FormSite(b, 2, 1)
	h := s.Host(2)
	harness.Shoal(b, s.Host(1), "network", "create", "front")
	measure := func(name, flags string) float64 {
		s.CreateService(b, name, "--replicas 20 --network front --constraint node.hostname==h2 "+flags)
		s.Converged(b, s.Host(1), name, 20)
		harness.Hold(b, 3*time.Second)
		before := harness.Metric(b, h, "process_cpu_seconds_total")
		harness.Hold(b, window)
		return (harness.Metric(b, h, "process_cpu_seconds_total") - before) / window.Seconds() * 100
	}
	idle := measure("plain", "")
	probed := measure("probed", "--readiness-probe http=8080,path=/healthz,period=100ms")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(idle, "%core-idle")
	b.ReportMetric(probed-idle, "%core-probes")
}
