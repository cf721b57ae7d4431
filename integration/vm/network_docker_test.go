//go:build docker

package vm

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// traffic checks once that each service of the stack is reached from the other's
// task, by VIP and directly, and from outside through both nodes.
func (c *cluster) traffic(t testing.TB) error {
	t.Helper()
	var errs []error
	for _, h := range c.Hosts() {
		for port, want := range map[string]string{"8081": "on-guest", "8082": "on-peer"} {
			task, client, err := harness.Ask(t.Context(), "http://"+net.JoinHostPort(h.Addr, port))
			if err != nil || task != want || client != c.GatewayAddr() {
				return errors.Join(fmt.Errorf("port %s of %s: task %q saw client %q", port, h.Name, task, client), err)
			}
		}
	}
	for _, prefix := range []string{"", "tasks."} {
		errs = append(errs,
			contains("on-peer")(exec(t, c.guest, "shop_guest", "/bin/get", "http://"+prefix+"peer:8080")),
			contains("on-guest")(exec(t, c.peer, "shop_peer", "/bin/get", "http://"+prefix+"guest:8080")))
	}
	return errors.Join(errs...)
}

func (c *cluster) awaitTraffic(t testing.TB) {
	t.Helper()
	await(t, "the stack's traffic", func() error { return c.traffic(t) })
}

func stack(t *testing.T, c *cluster) {
	harness.Contains(t, c.shell(t, "docker info --format '{{.CgroupDriver}} {{.CgroupVersion}}'"), "systemd 2")
	harness.Contains(t, c.shell(t, "systemctl is-enabled shoal"), "enabled")
	harness.Must(t, contains("docker-default (enforce)")(exec(t, c.guest, "shop_guest", "/bin/cat", "/proc/self/attr/current")))
	harness.Must(t, contains("correct horse")(exec(t, c.guest, "shop_guest", "/bin/cat", "/run/secrets/password")))

	// Only the stub of systemd-resolved can give this name to a task.
	c.shell(t, "echo '192.0.2.7 outside.example' >>/etc/hosts")
	await(t, "a name of the host's resolver", func() error {
		return contains("192.0.2.7")(exec(t, c.guest, "shop_guest", "/bin/lookup", "outside.example", "A"))
	})
	for _, client := range c.udpClients(t) {
		client.awaitResponse(t)
	}
	c.awaitDoctor(t)
}

func (c *cluster) awaitDoctor(t *testing.T) {
	t.Helper()
	// Nodes get two seconds to probe each other, which the emulator can miss.
	await(t, "doctor to find no problem", func() error {
		out, err := c.tryShoal("doctor")
		if err != nil {
			t.Logf("doctor: %v\n%s", err, out)
		}
		return err
	})
}

// networkd checks that traffic survives what makes systemd-networkd remove other programs' routes and rules.
func networkd(t *testing.T, c *cluster) {
	const link = `"$(basename /sys/class/net/en*)"`
	const configured = "/usr/lib/systemd/systemd-networkd-wait-online --interface " + link
	const listRules = "ip rule; ip -6 rule; ip route show table all type blackhole"
	commands := []string{"systemctl restart systemd-networkd", "networkctl reconfigure " + link}
	for _, command := range commands {
		c.shell(t, "%s; %s", command, configured)
		c.awaitTraffic(t)
	}

	// The manager stops first, or it would mark the guest down and withdraw its task.
	harness.Must(t, c.peer.Daemon().Stop(t.Context()))
	c.shell(t, "systemctl stop shoal")
	defer func() {
		c.shell(t, "systemctl start shoal")
		harness.Must(t, c.peer.StartDaemon(t.Context()))
		c.awaitShoal(t, "node inspect --format {{.Status.State}} "+c.guest.Name, "ready")
	}()
	rules := c.shell(t, listRules)
	for _, command := range commands {
		if after := c.shell(t, "%s; %s; %s", command, configured, listRules); after != rules {
			t.Fatalf("%s changed the rules from\n%s\nto\n%s", command, rules, after)
		}
		c.awaitTraffic(t)
	}
}

// udpClient keeps one socket and never stops sending, as WireGuard, syslog and statsd do.
type udpClient struct {
	conn           net.Conn
	sent, answered atomic.Int64 // sequence numbers
}

// udpClients returns a client of each service through each node. They send until the test ends.
func (c *cluster) udpClients(t *testing.T) (clients []*udpClient) {
	t.Helper()
	for _, h := range c.Hosts() {
		clients = append(clients, dialUDP(t, h, "7001"), dialUDP(t, h, "7002"))
	}
	return clients
}

func dialUDP(t *testing.T, h *lab.Host, port string) *udpClient {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "udp", net.JoinHostPort(h.Addr, port))
	harness.Must(t, err)
	u := &udpClient{conn: conn}
	var running sync.WaitGroup
	running.Go(u.send)
	running.Go(u.receive)
	t.Cleanup(func() {
		conn.Close()
		running.Wait()
	})
	return u
}

func (u *udpClient) send() {
	tick := time.NewTicker(300 * time.Millisecond)
	defer tick.Stop()
	for range tick.C {
		if _, err := fmt.Fprint(u.conn, u.sent.Add(1)); errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

func (u *udpClient) receive() {
	for buf := make([]byte, 256); ; {
		n, err := u.conn.Read(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		_, echo, _ := strings.Cut(string(buf[:n]), ": ")
		if number, err := strconv.ParseInt(echo, 10, 64); err == nil {
			u.answered.Store(number)
		}
	}
}

// awaitResponse waits for the response to a datagram that is sent after the call.
func (u *udpClient) awaitResponse(t *testing.T) {
	t.Helper()
	before := u.sent.Load()
	await(t, fmt.Sprint("a UDP response from ", u.conn.RemoteAddr()), func() error {
		if last := u.answered.Load(); last <= before {
			return fmt.Errorf("the last response was to datagram %d of %d", last, u.sent.Load())
		}
		return nil
	})
}
