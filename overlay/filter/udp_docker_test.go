//go:build docker

package filter

import (
	"context"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"
)

// udpYard has UDP servers on port 81 of both backends, conntrack rules of another
// program as on any Docker host, and a filter that resets flows as in a daemon.
func udpYard(t *testing.T) (*yard, *Filter) {
	t.Helper()
	y, f := newYard(t), newFilter(t)
	y.run("nft add table inet engine { chain pre { type nat hook prerouting priority -100 ; ct state new counter ; } ; }")
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	for _, name := range []string{"b1", "b2"} {
		server := y.bindUDP(name, ":81")
		context.AfterFunc(ctx, func() { server.Close() })
		running.Go(func() {
			for {
				_, from, err := server.ReadFrom(make([]byte, 16))
				if err != nil {
					return
				}
				_, _ = server.WriteTo([]byte(name), from) // the client asks again
			}
		})
	}
	for _, loop := range []func(context.Context) error{f.ResetFlows, f.ResetUDPFlows} {
		running.Go(func() { y.onHostThread(func() { _ = loop(ctx) }) })
	}
	return y, f
}

// onHostThread moves the calling goroutine into the host for good.
func (y *yard) onHostThread(run func()) {
	runtime.LockOSThread()
	if err := netns.Set(y.host); err != nil {
		y.t.Error(err)
		return
	}
	run()
}

func (y *yard) bindUDP(namespace, addr string) (conn net.PacketConn) {
	y.t.Helper()
	var err error
	y.in(namespace, func() { conn, err = net.ListenPacket("udp", addr) })
	if err != nil {
		y.t.Fatal(err)
	}
	y.t.Cleanup(func() { conn.Close() })
	return conn
}

// udpClient keeps one socket.
type udpClient struct {
	t    testing.TB
	conn net.PacketConn
	to   netip.AddrPort
}

// startUDP returns a client whose flow is in the conntrack table.
func (y *yard) startUDP(namespace, to string) udpClient {
	y.t.Helper()
	c := udpClient{y.t, y.bindUDP(namespace, ":0"), netip.MustParseAddrPort(to)}
	c.await("a conntrack entry", func(string) bool { return c.entry() != nil })
	return c
}

// await sends until a condition holds. The answer is empty if there was none.
func (c udpClient) await(what string, done func(answer string) bool) {
	c.t.Helper()
	buf := make([]byte, 16)
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		_, _ = c.conn.WriteTo([]byte("x"), net.UDPAddrFromAddrPort(c.to)) // may be refused
		_ = c.conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		n, _, _ := c.conn.ReadFrom(buf)
		if done(string(buf[:n])) {
			return
		}
	}
	c.t.Fatalf("the client of %s waits for %s", c.to, what)
}

func (c udpClient) awaitAnswer(backend string) {
	c.t.Helper()
	c.await("an answer from "+backend, func(answer string) bool { return answer == backend })
}

func (c udpClient) entry() []byte {
	entries, err := query{family: familyOf(c.to.Addr()).nfproto}.list()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, entry := range entries {
		f, _ := parseUDPFlow(entry)
		if f.target == c.to && int(f.client.Port()) == c.conn.LocalAddr().(*net.UDPAddr).Port {
			return entry
		}
	}
	return nil
}

// servedBy has a VIP, the resolver and UDP port 7000 on backend 2 (b1) or 3 (b2).
func servedBy(n string) Want {
	w := both()
	w.Subnets = w.MeshPools
	w.VIPs[0].Backends = addrs("10.252.1." + n)
	w.Gateways, w.Resolver = addrs("10.252.1.1"), netip.MustParseAddrPort("10.252.1.2:81")
	w.Ports = []Port{{Protocol: "udp", Port: 7000, Backends: []netip.AddrPort{
		netip.MustParseAddrPort("10.252.1." + n + ":81"), netip.MustParseAddrPort("[fd00:1::" + n + "]:81"),
	}}}
	return w
}

func TestUDPClientsThatSentFirstAreAnswered(t *testing.T) {
	empty := servedBy("2")
	empty.VIPs, empty.Ports, empty.Gateways = nil, nil, nil
	for name, c := range map[string]struct {
		before *Want
		damage string
	}{
		"first apply": {},
		"new targets": {before: &empty},
		"repair":      {before: new(servedBy("2")), damage: "nft delete table inet shoal"},
		"another program's translation": {
			before: &empty, damage: "nft add rule inet engine pre udp dport 7000 dnat ip to 10.252.1.3:81",
		},
	} {
		t.Run(name, func(t *testing.T) {
			y, f := udpYard(t)
			if c.before != nil {
				apply(t, f, *c.before)
			}
			if c.damage != "" {
				y.run(c.damage)
			}
			clients := []udpClient{
				y.startUDP("out", "192.0.2.1:7000"), y.startUDP("out", "[fd00:2::1]:7000"), y.startUDP("host", "127.0.0.1:7000"),
				y.startUDP("c", "10.252.1.100:81"), y.startUDP("c", "10.252.1.1:53"),
			}
			apply(t, f, servedBy("2"))
			if _, err := f.Audit(); err != nil {
				t.Fatal(err)
			}
			for _, client := range clients {
				client.awaitAnswer("b1")
			}
		})
	}
}

func TestUDPClientsFollowTheBackends(t *testing.T) {
	y, f := udpYard(t)
	none := servedBy("2")
	none.VIPs[0].Backends, none.Ports[0].Backends = nil, nil
	apply(t, f, servedBy("2"))
	clients := []udpClient{
		y.startUDP("out", "192.0.2.1:7000"), y.startUDP("out", "[fd00:2::1]:7000"),
		y.startUDP("host", "127.0.0.1:7000"), y.startUDP("c", "10.252.1.100:81"),
	}
	for _, step := range []struct {
		want    Want
		backend string
	}{{servedBy("3"), "b2"}, {none, ""}, {servedBy("2"), "b1"}} {
		apply(t, f, step.want)
		for _, client := range clients {
			client.awaitAnswer(step.backend)
		}
	}
}

func TestARestartKeepsServedAndForeignUDPFlows(t *testing.T) {
	y := newYard(t)
	first := newFilter(t)
	apply(t, first, servedBy("2"))
	clients := []udpClient{
		y.startUDP("out", "192.0.2.1:7000"), y.startUDP("out", "[fd00:2::1]:7000"), y.startUDP("c", "10.252.1.100:81"),
		y.startUDP("c", "10.252.1.1:53"), y.startUDP("c", "192.0.2.9:7000"),
		y.startUDP("out", "192.0.2.1:7001"), y.startUDP("host", "192.0.2.9:7000"),
	}
	first.Close()
	second := newFilter(t)
	apply(t, second, servedBy("2"))
	if err := second.sweepUDP(nil); err != nil {
		t.Fatal(err)
	}
	for _, client := range clients {
		if client.entry() == nil {
			t.Errorf("the flow to %s was deleted", client.to)
		}
	}
}

func TestUDPFlowsEndWithTheirPort(t *testing.T) {
	withdrawn := servedBy("3") // b1 is also the resolver
	withdrawn.Ports = nil
	for name, withdraw := range map[string]func(*testing.T, *Filter){
		"while the daemon was stopped": func(t *testing.T, restarted *Filter) { apply(t, restarted, withdrawn) },
		"when the node leaves": func(t *testing.T, _ *Filter) {
			if err := Purge(); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			y, restarted := udpYard(t)
			first := newFilter(t)
			apply(t, first, servedBy("3"))
			clients := []udpClient{y.startUDP("out", "192.0.2.1:7000"), y.startUDP("out", "[fd00:2::1]:7000")}
			for _, client := range clients {
				client.awaitAnswer("b2")
			}
			first.Close()
			withdraw(t, restarted)
			for _, client := range clients {
				client.await("a flow that reaches the host", func(string) bool {
					entry := client.entry()
					if entry == nil {
						return false
					}
					f, _ := parseUDPFlow(entry)
					return !f.translated()
				})
			}
		})
	}
}

// TestAWithdrawnUDPPortIsHandedOver does what Swarm does in the rollback of a migration.
func TestAWithdrawnUDPPortIsHandedOver(t *testing.T) {
	y, f := udpYard(t)
	w := servedBy("2")
	apply(t, f, w)
	w.Ports = nil
	apply(t, f, w)
	client := y.startUDP("out", "192.0.2.1:7000")
	y.run("nft add rule inet engine pre udp dport 7000 dnat ip to 10.252.1.3:81")
	y.bindUDP("host", ":7000")
	client.awaitAnswer("b2")
}

func TestStoppedIPv6BackendsLoseTheirFlows(t *testing.T) {
	y := newYard(t)
	apply(t, newFilter(t), servedBy("2"))
	client := y.startUDP("out", "[fd00:2::1]:7000")
	n, _, err := doomed{stopped: set("fd00:1::2")}.forget()
	if n != 1 || err != nil || client.entry() != nil {
		t.Errorf("%d flows were deleted: %v", n, err)
	}
}

func TestSwarmsSandboxLosesOnlyUnservedFlows(t *testing.T) {
	y, _ := udpYard(t) // its host stands for the sandbox
	early, otherPort := y.startUDP("out", "192.0.2.1:7000"), y.startUDP("out", "192.0.2.1:7001")
	y.run("nft add rule inet engine pre udp dport 7000 dnat ip to 10.252.1.3:81")
	y.run("nft add chain inet engine post { type nat hook postrouting priority 100 ; masquerade ; }")
	served := y.startUDP("out", "192.0.2.1:7000")
	ports, now := swarmPorts{7000: time.Now().Add(time.Hour)}, time.Now()
	if err := ports.sweep(y.fd("host"), now); err != nil {
		t.Fatal(err)
	}
	if served.entry() == nil || otherPort.entry() == nil {
		t.Error("a served flow, or one to another port, was deleted")
	}
	early.awaitAnswer("b2")
	if err := ports.sweep(y.fd("host"), now.Add(2*time.Hour)); err != nil || len(ports) > 0 {
		t.Errorf("ports %v are still watched: %v", ports, err)
	}
}
