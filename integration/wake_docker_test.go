//go:build docker

package integration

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

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/tiertest"
)

// sleepy is the flag for a service that scales to zero as soon as it may.
const sleepy = "--label shoal.autoscale=min=0,max=3,idle=10s "

// TestWake runs sleeping services on h2. Their clients are on h1, which never has
// a task of them, on h2 and outside. Both hosts are behind ufw.
func TestWake(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 3, 3, lab.HostConfig{Firewall: lab.UFW}, lab.HostConfig{Firewall: lab.UFW})
	for _, args := range []string{"--ipv6 front", "--opt encrypted vault", "--internal inside"} {
		shoal(t, s.Host(1), strings.Fields("network create "+args)...)
	}
	s.createService(t, "client", "--mode global --network front --network vault")
	s.createService(t, "insider", "--mode global --network inside")
	const flags = sleepy + "--constraint node.hostname==h2 -e ECHO_ADDR=:7000 -e UDP_ADDR=:9000 "
	s.createService(t, "web", flags+"--network front -p 8080:8080 -p 9000:9000/udp")
	s.createService(t, "late", flags+"--network front --network vault --network inside -p 8081:8080 -e LISTEN_DELAY=3s")
	s.converged(t, s.Host(1), "client", 3)
	s.converged(t, s.Host(1), "insider", 3)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *site)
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

func (s *site) desiredReplicas(t testing.TB, service string) uint64 {
	t.Helper()
	svc, _, err := s.shoal[s.Host(1)].ServiceInspectWithRaw(t.Context(), service, swarm.ServiceInspectOptions{})
	ok(t, err)
	return *svc.Spec.Mode.Replicated.Replicas
}

func (s *site) awaitSleep(t testing.TB, services ...string) {
	t.Helper()
	for _, service := range services {
		waitFor(t, service+" to sleep", func() (string, bool) {
			ids, err := s.running(t, service, s.Hosts()...)
			return fmt.Sprint(ids, err), err == nil && len(ids) == 0 && s.desiredReplicas(t, service) == 0
		})
	}
}

// outside is the namespace of the test process.
const outside namespace = "/proc/thread-self/ns/net"

// connect makes one attempt that outlasts the time for which a node holds it.
func (ns namespace) connect(network, addr string) (conn net.Conn, err error) {
	err = ns.do(func() (err error) {
		if conn, err = net.DialTimeout(network, addr, patience); err != nil {
			return err
		}
		return conn.SetDeadline(time.Now().Add(patience))
	})
	return conn, err
}

// served requests the sample page once and checks that it contains want.
func (ns namespace) served(t testing.TB, addr, want string) {
	t.Helper()
	conn, err := ns.connect("tcp", addr)
	if err != nil {
		t.Errorf("from %s: %v", ns, err)
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.0\r\n\r\n")
	if page, err := io.ReadAll(conn); err != nil || !strings.Contains(string(page), want) {
		t.Errorf("from %s to %s: got %q, want %q; error %v", ns, addr, page, want, err)
	}
}

func sleepingServiceIsIsolated(t *testing.T, s *site) {
	s.awaitSleep(t, "web", "late")
	h := s.Host(1)
	insider := s.taskNamespace(t, h, "insider")
	gateway := strings.TrimRight(insider.addrs(t, "eth0")[0], "0123456789") + "1"
	for from, addr := range map[namespace]string{
		insider:                         gateway, // a published port
		s.taskNamespace(t, h, "client"): s.vip(t, "late", "inside"),
		hostNamespace(h):                s.vip(t, "web", "front"),
	} {
		if page, _ := from.get(at(addr, 8080)); page != "" {
			t.Errorf("%s reaches %s: %s", from, addr, page)
		}
	}
	pass(t, time.Second)
	if s.desiredReplicas(t, "web")+s.desiredReplicas(t, "late") > 0 {
		t.Error("a client without access woke a service")
	}
}

// everyPathWakes keeps connecting while the tasks start, so that connections
// arrive before a task exists, before it listens, and afterwards.
func everyPathWakes(t *testing.T, s *site) {
	type path struct {
		from       namespace
		addr, want string
	}
	var paths []path
	for _, h := range s.Hosts()[:2] {
		client, host := s.taskNamespace(t, h, "client"), hostNamespace(h)
		for service, port := range map[string]int{"web": 8080, "late": 8081} {
			paths = append(paths,
				path{outside, at(h.Addr, port), "to " + s.GatewayAddr()}, path{outside, at(h.Addr6, port), "to [" + s.GatewayAddr6()},
				path{host, at("127.0.0.1", port), "hello"}, path{host, at(h.Addr, port), "hello"}, path{client, at(h.Addr, port), "hello"})
			vips, err := client.resolve(t.Context(), service)
			ok(t, err)
			paths = append(paths, path{client, at(vips[0], 8080), "hello"})
		}
		paths = append(paths, path{client, at(s.vip(t, "late", "vault"), 8080), "hello"},
			path{s.taskNamespace(t, h, "insider"), at(s.vip(t, "late", "inside"), 8080), "hello"})
	}
	for range 3 {
		s.awaitSleep(t, "web", "late")
		var clients sync.WaitGroup
		for range 20 {
			for _, p := range paths {
				clients.Go(func() { p.from.served(t, p.addr, p.want) })
			}
			pass(t, 250*time.Millisecond)
		}
		clients.Wait()
	}
	onHost(t, s.Host(2), "ufw allow %s/tcp", metricsPort)
	if n := metric(t, s.Host(2), `shoal_hold_served_total{stage="listener"}`); n == 0 {
		t.Error("no connection waited for a listener")
	}
}

func openConnectionKeepsAwake(t *testing.T, s *site) {
	conn, err := s.taskNamespace(t, s.Host(1), "client").connect("tcp", at(s.vip(t, "late", "vault"), 7000))
	ok(t, err)
	defer conn.Close()
	pass(t, 20*time.Second)
	echoes(t, conn)
	if n := s.desiredReplicas(t, "late"); n == 0 {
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

func datagramWakes(t *testing.T, s *site) {
	s.awaitSleep(t, "web")
	conn, err := outside.connect("udp", at(s.Host(1).Addr, 9000))
	ok(t, err)
	defer conn.Close()
	echoes(t, conn)
}

func wakeSurvivesLeaderKill(t *testing.T, s *site) {
	s.awaitSleep(t, "late")
	leader := s.leader(t, s.Host(1))
	ok(t, leader.Daemon().Kill9())
	var client sync.WaitGroup
	client.Go(func() { outside.served(t, at(s.Host(3).Addr, 8081), "hello") })
	if leader == s.Host(1) {
		client.Wait() // the other hosts hold the connection and run the task
	}
	restartDaemon(t, leader)
	client.Wait()
	s.awaitReady(t, s.Host(1), 3)
}

func wakeSurvivesDaemonRestart(t *testing.T, s *site) {
	s.awaitSleep(t, "late")
	h := s.Host(3)
	ok(t, h.Daemon().Kill9())
	var client sync.WaitGroup
	client.Go(func() { outside.served(t, at(h.Addr, 8081), "hello") })
	restartDaemon(t, h)
	client.Wait()
}

// TestConnectionsScaleAService also exceeds the limits of holding, with a service that cannot start.
func TestConnectionsScaleAService(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 2, 1)
	s.createService(t, "web", "--label shoal.autoscale=connections=10,min=0,max=5,idle=10s,down-window=5s -p 7000:7000 -e ECHO_ADDR=:7000")
	s.createService(t, "stuck", sleepy+"--constraint node.hostname==none -p 8080:8080")
	s.converged(t, s.Host(1), "web", 1)
	s.awaitSleep(t, "web")
	const maxHeld = 1024
	var refused sync.WaitGroup
	for range maxHeld + 10 {
		refused.Go(func() {
			if _, err := net.DialTimeout("tcp", at(s.Host(2).Addr, 8080), patience); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("connection to a service that cannot start: got %v, want a reset", err)
			}
		})
	}
	defer refused.Wait()
	var conns []net.Conn
	for i := range 30 {
		conn, err := outside.connect("tcp", at(s.Host(1+i%2).Addr, 7000))
		ok(t, err)
		defer conn.Close()
		conns = append(conns, conn)
	}
	s.converged(t, s.Host(1), "web", 3)
	pass(t, 10*time.Second)
	if n := s.desiredReplicas(t, "web"); n != 3 {
		t.Errorf("30 connections at 10 per replica led to %d replicas", n)
	}
	for _, conn := range conns {
		echoes(t, conn)
		conn.Close()
	}
	s.awaitSleep(t, "web")
	refused.Wait()
	for reason, want := range map[string]float64{"timeout": maxHeld, "limit": 10} {
		if n := metric(t, s.Host(2), fmt.Sprintf(`shoal_hold_dropped_total{reason=%q,stage="task"}`, reason)); n < want {
			t.Errorf("%v connections were dropped for the %s, want %v", n, reason, want)
		}
	}
}

// TestWakeRedis wakes a real server that has no health check.
func TestWakeRedis(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 2, 1)
	available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	shoal(t, s.Host(1), strings.Fields("service create --no-resolve-image --name redis -p 6379:6379 "+sleepy+
		"lab/redis:debian redis-server --protected-mode no --dir /data")...)
	for _, h := range s.Hosts() {
		s.awaitSleep(t, "redis")
		conn, err := outside.connect("tcp", at(h.Addr, 6379))
		ok(t, err)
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
	s := formSite(b, 3, 1)
	via := s.Host(1)
	s.createService(b, "sleeper", sleepy+"--constraint node.hostname==h2 -p 8080:8080")
	s.createService(b, "plain", "--constraint node.hostname==h2 -p 8081:8080")
	s.converged(b, via, "plain", 1)
	var start, wake, extra []time.Duration
	for round := range rounds {
		scale(b, s.shoal[via], "plain", 0)
		s.awaitSleep(b, "plain", "sleeper")
		began := time.Now()
		scale(b, s.shoal[via], "plain", 1)
		for page := ""; page == ""; pass(b, 5*time.Millisecond) {
			page, _ = outside.get(at(via.Addr, 8081))
		}
		start = append(start, time.Since(began))

		began = time.Now()
		var all sync.WaitGroup
		for range clients {
			all.Go(func() { outside.served(b, at(s.Host(3).Addr, 8080), "hello") })
		}
		all.Wait()
		wake = append(wake, time.Since(began))
		extra = append(extra, wake[round]-start[round])
	}
	b.Logf("task start %v, last client served %v", start, wake)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ms(median(start)), "ms-task-start")
	b.ReportMetric(ms(median(wake)), "ms-last-client")
	if over := median(extra); over > time.Second {
		b.Errorf("the last client waited %v longer than a task takes to start, want at most 1s", over)
	}
}
