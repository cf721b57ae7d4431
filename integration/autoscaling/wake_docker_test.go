//go:build docker

package autoscaling

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestWake runs sleeping services on h2. Their clients are on h1, which never has
// a task of them, on h2 and outside. Both hosts are behind ufw.
func TestWake(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3, lab.HostConfig{Firewall: lab.UFW}, lab.HostConfig{Firewall: lab.UFW})
	for _, args := range []string{"--ipv6 front", "--opt encrypted vault", "--internal inside"} {
		harness.Shoal(t, s.Host(1), strings.Fields("network create "+args)...)
	}
	s.CreateService(t, "client", "--mode global --network front --network vault")
	s.CreateService(t, "insider", "--mode global --network inside")
	const flags = harness.Sleepy + "--constraint node.hostname==h2 -e ECHO_ADDR=:7000 -e UDP_ADDR=:9000 "
	s.CreateService(t, "web", flags+"--network front -p 8080:8080 -p 9000:9000/udp")
	s.CreateService(t, "late", flags+"--network front --network vault --network inside -p 8081:8080 -e LISTEN_DELAY=3s")
	s.Converged(t, s.Host(1), "client", 3)
	s.Converged(t, s.Host(1), "insider", 3)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"isolation", sleepingServiceIsIsolated},
		{"every path", everyPathWakes},
		{"open connection", openConnectionKeepsAwake},
		{"UDP", datagramWakes},
		{"leader kill", wakeSurvivesLeaderKill},
		{"daemon restart", wakeSurvivesDaemonRestart},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s) })
	}
}

func sleepingServiceIsIsolated(t *testing.T, s *harness.Site) {
	s.AwaitSleep(t, "web", "late")
	h := s.Host(1)
	insider := s.TaskNamespace(t, h, "insider")
	gateway := strings.TrimRight(insider.Addrs(t, "eth0")[0], "0123456789") + "1"
	for from, addr := range map[harness.Namespace]string{
		insider:                         gateway, // a published port
		s.TaskNamespace(t, h, "client"): s.VIP(t, "late", "inside"),
		harness.HostNamespace(h):        s.VIP(t, "web", "front"),
	} {
		if page, _ := from.Get(harness.At(addr, 8080)); page != "" {
			t.Errorf("%s reaches %s: %s", from, addr, page)
		}
	}
	harness.Hold(t, time.Second)
	if s.DesiredReplicas(t, "web")+s.DesiredReplicas(t, "late") > 0 {
		t.Error("a client without access woke a service")
	}
}

// everyPathWakes keeps connecting while the tasks start, so that connections
// arrive before a task exists, before it listens, and afterwards.
func everyPathWakes(t *testing.T, s *harness.Site) {
	type path struct {
		from       harness.Namespace
		addr, want string
	}
	var paths []path
	for _, h := range s.Hosts()[:2] {
		client, host := s.TaskNamespace(t, h, "client"), harness.HostNamespace(h)
		for service, port := range map[string]int{"web": 8080, "late": 8081} {
			paths = append(paths,
				path{harness.Outside, harness.At(h.Addr, port), "to " + s.GatewayAddr()}, path{harness.Outside, harness.At(h.Addr6, port), "to [" + s.GatewayAddr6()},
				path{host, harness.At("127.0.0.1", port), "hello"}, path{host, harness.At(h.Addr, port), "hello"}, path{client, harness.At(h.Addr, port), "hello"})
			vips, err := client.Resolve(t.Context(), service)
			harness.Must(t, err)
			paths = append(paths, path{client, harness.At(vips[0], 8080), "hello"})
		}
		paths = append(paths, path{client, harness.At(s.VIP(t, "late", "vault"), 8080), "hello"},
			path{s.TaskNamespace(t, h, "insider"), harness.At(s.VIP(t, "late", "inside"), 8080), "hello"})
	}
	for range 3 {
		s.AwaitSleep(t, "web", "late")
		var clients sync.WaitGroup
		for range 20 {
			for _, p := range paths {
				clients.Go(func() { p.from.Served(t, p.addr, p.want) })
			}
			harness.Hold(t, 250*time.Millisecond)
		}
		clients.Wait()
	}
	harness.OnHost(t, s.Host(2), "ufw allow %s/tcp", harness.MetricsPort)
	if n := harness.Metric(t, s.Host(2), `shoal_hold_served_total{stage="listener"}`); n == 0 {
		t.Error("no connection waited for a listener")
	}
}

func openConnectionKeepsAwake(t *testing.T, s *harness.Site) {
	conn, err := s.TaskNamespace(t, s.Host(1), "client").Connect("tcp", harness.At(s.VIP(t, "late", "vault"), 7000))
	harness.Must(t, err)
	defer conn.Close()
	harness.Hold(t, 20*time.Second)
	echoes(t, conn)
	if n := s.DesiredReplicas(t, "late"); n == 0 {
		t.Error("the service sleeps with an open connection")
	}
}

func echoes(t *testing.T, conn net.Conn) {
	t.Helper()
	fmt.Fprintln(conn, "ping")
	reply := make([]byte, 256)
	if n, err := conn.Read(reply); err != nil || !strings.Contains(string(reply[:n]), "ping") {
		t.Errorf("echo is %q; error %v", reply[:n], err)
	}
}

func datagramWakes(t *testing.T, s *harness.Site) {
	s.AwaitSleep(t, "web")
	conn, err := harness.Outside.Connect("udp", harness.At(s.Host(1).Addr, 9000))
	harness.Must(t, err)
	defer conn.Close()
	echoes(t, conn)
}

func wakeSurvivesLeaderKill(t *testing.T, s *harness.Site) {
	s.AwaitSleep(t, "late")
	leader := s.Leader(t, s.Host(1))
	harness.Must(t, leader.Daemon().Kill9())
	var client sync.WaitGroup
	client.Go(func() { harness.Outside.Served(t, harness.At(s.Host(3).Addr, 8081), "hello") })
	if leader == s.Host(1) {
		client.Wait() // the other hosts hold the connection and run the task
	}
	harness.StartDaemon(t, leader)
	client.Wait()
	s.AwaitReady(t, s.Host(1), 3)
}

func wakeSurvivesDaemonRestart(t *testing.T, s *harness.Site) {
	s.AwaitSleep(t, "late")
	h := s.Host(3)
	harness.Must(t, h.Daemon().Kill9())
	var client sync.WaitGroup
	client.Go(func() { harness.Outside.Served(t, harness.At(h.Addr, 8081), "hello") })
	harness.StartDaemon(t, h)
	client.Wait()
}

// TestHeldConnectionsAreLimited exceeds the limits of holding, with a service that cannot start, while another one wakes.
func TestHeldConnectionsAreLimited(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	s.CreateService(t, "stuck", harness.Sleepy+"--constraint node.hostname==none -p 8080:8080")
	s.CreateService(t, "other", harness.Sleepy+"-p 8081:8080")
	s.Converged(t, s.Host(1), "other", 1)
	s.AwaitSleep(t, "other")
	const maxHeld = 1024
	var refused sync.WaitGroup
	for range maxHeld + 10 {
		refused.Go(func() {
			if _, err := net.DialTimeout("tcp", harness.At(s.Host(2).Addr, 8080), harness.Patience); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("connection to a service that cannot start: got %v, want a reset", err)
			}
		})
	}
	for _, h := range s.Hosts() {
		harness.Outside.Served(t, harness.At(h.Addr, 8081), "hello")
	}
	refused.Wait()
	for reason, want := range map[string]float64{"timeout": maxHeld, "limit": 10} {
		if n := harness.Metric(t, s.Host(2), fmt.Sprintf(`shoal_hold_dropped_total{reason=%q,stage="task"}`, reason)); n < want {
			t.Errorf("%v connections were dropped for the %s, want %v", n, reason, want)
		}
	}
}

// TestWakeRedis wakes a real server that has no health check.
func TestWakeRedis(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	harness.Shoal(t, s.Host(1), strings.Fields("service create --no-resolve-image --name redis -p 0.0.0.0:6379:6379 "+harness.Sleepy+
		"lab/redis:debian redis-server --protected-mode no --dir /data")...)
	for _, h := range s.Hosts() {
		s.AwaitSleep(t, "redis")
		conn, err := harness.Outside.Connect("tcp", harness.At(h.Addr, 6379))
		harness.Must(t, err)
		fmt.Fprint(conn, "PING\r\nQUIT\r\n")
		if reply, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(reply), "+PONG") {
			t.Errorf("through %s: got %q; error %v", h.Name, reply, err)
		}
		conn.Close()
	}
}

// BenchmarkWake measures how long the last of 200 simultaneous clients of a sleeping
// service waits. The baseline scales a service from 0 to 1 and polls until it responds.
func BenchmarkWake(b *testing.B) {
	const clients = 200
	s := harness.FormSite(b, 3, 1)
	via := s.Host(1)
	s.CreateService(b, "sleeper", harness.Sleepy+"--constraint node.hostname==h2 -p 8080:8080")
	s.CreateService(b, "plain", "--constraint node.hostname==h2 -p 8081:8080")
	s.Converged(b, via, "plain", 1)
	var start, wake, extra []time.Duration
	for round := range harness.Rounds {
		harness.Scale(b, s.API[via], "plain", 0)
		s.AwaitSleep(b, "plain", "sleeper")
		began := time.Now()
		harness.Scale(b, s.API[via], "plain", 1)
		for page := ""; page == ""; harness.Hold(b, 5*time.Millisecond) {
			page, _ = harness.Outside.Get(harness.At(via.Addr, 8081))
		}
		start = append(start, time.Since(began))

		began = time.Now()
		var all sync.WaitGroup
		for range clients {
			all.Go(func() { harness.Outside.Served(b, harness.At(s.Host(3).Addr, 8080), "hello") })
		}
		all.Wait()
		wake = append(wake, time.Since(began))
		extra = append(extra, wake[round]-start[round])
	}
	b.Logf("task start %v, last client served %v", start, wake)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(harness.Milliseconds(harness.Median(start)), "ms-task-start")
	b.ReportMetric(harness.Milliseconds(harness.Median(wake)), "ms-last-client")
	if over := harness.Median(extra); over > time.Second {
		b.Errorf("the last client waited %v longer than a task takes to start, want at most 1s", over)
	}
}
