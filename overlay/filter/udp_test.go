package filter

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// udpWant has a VIP with a backend and one without, a port, a range, a port without
// backends, and two ports that host programs have.
func udpWant() Want {
	addr, addrPort := netip.MustParseAddr, netip.MustParseAddrPort
	return Want{
		VIPs: []VIP{{Addr: addr("10.0.1.2"), Backends: []netip.Addr{addr("10.0.1.11")}}, {Addr: addr("10.0.1.3")}},
		Ports: []Port{
			{Protocol: "udp", Port: 53},
			{Protocol: "udp", Port: 7000, Backends: []netip.AddrPort{addrPort("10.252.1.9:7000"), addrPort("[fd00:1::9]:7000")}},
			{Protocol: "udp", Port: 7001},
			{Protocol: "udp", Port: 7002},
			{Protocol: "udp", Port: 7100, Last: 7109, Backends: []netip.AddrPort{addrPort("10.252.1.9:0")}},
			{Protocol: "tcp", Port: 8080},
		},
		Local:    []netip.Addr{addr("10.0.1.10"), addr("10.252.1.9")},
		Known:    []netip.Addr{addr("10.0.1.10"), addr("10.0.1.11"), addr("10.252.1.9")},
		Subnets:  []netip.Prefix{netip.MustParsePrefix("10.0.1.0/24"), netip.MustParsePrefix("10.252.0.0/14")},
		Gateways: []netip.Addr{addr("10.0.1.1")}, Resolver: addrPort("10.252.1.254:4053"),
	}
}

func TestStaleUDPFlows(t *testing.T) {
	addr, addrPort := netip.MustParseAddr, netip.MustParseAddrPort
	held := &ports{reserved: map[portID]int{{"udp", 7000}: 0}, conflicts: map[portID]conflict{
		{"udp", 53}:   {addrs: []netip.Addr{addr("127.0.0.53")}},
		{"udp", 7002}: {addrs: []netip.Addr{addr("::")}},
	}}
	isHost := func(a netip.Addr) bool { return a.IsLoopback() || a == addr("192.0.2.1") || a == addr("fd00:2::1") }
	sockets := func() map[uint16][]netip.Addr { return map[uint16][]netip.Addr{7600: {addr("::")}} }
	rules := newUDPRules(udpWant(), held, udpHost{handedOver: map[uint16]bool{7500: true}, isHost: isHost, sockets: sockets})
	const outside, outside6, task, host = "192.0.2.9:5000", "[fd00:2::9]:5000", "10.0.1.10:5000", "192.0.2.1:5000"
	for _, c := range []struct {
		name, client, target, backend, masked string
		answered, stale                       bool
	}{
		{name: "port, before its rule", client: outside, target: "192.0.2.1:7000", stale: true},
		{name: "port, IPv6", client: outside6, target: "[fd00:2::1]:7000", stale: true},
		{name: "port, to Swarm", client: outside, target: "192.0.2.1:7000", backend: "172.18.0.2:7000", answered: true, stale: true},
		{name: "port, to a former target port", client: outside, target: "192.0.2.1:7000", backend: "10.252.1.9:6000", stale: true},
		{name: "port, without backends", client: outside, target: "192.0.2.1:7001", stale: true},
		{name: "port, at a gateway", client: task, target: "10.0.1.1:7000", stale: true},
		{name: "port, first used by a host program", client: "192.0.2.1:7000", target: outside, answered: true, stale: true},
		{name: "port, served", client: outside, target: "192.0.2.1:7000", backend: "10.252.1.9:7000"},
		{name: "port, served over IPv6", client: outside6, target: "[fd00:2::1]:7000", backend: "[fd00:1::9]:7000"},
		{name: "port, translated by another node", client: outside, target: "10.252.1.9:7000"},
		{name: "port, of another host", client: host, target: "192.0.2.2:7000"},
		{name: "port, published for TCP", client: outside, target: "192.0.2.1:8080"},
		{name: "removed port", client: outside, target: "192.0.2.1:7700", backend: "10.252.2.9:7000", stale: true},
		{name: "removed port, address reused", client: outside, target: "192.0.2.1:7700", backend: "10.252.1.9:7000", stale: true},
		{name: "removed port, now a program's", client: outside, target: "192.0.2.1:7600", backend: "10.252.2.9:7000", stale: true},
		{name: "removed VIP", client: task, target: "10.0.1.4:514", backend: "10.0.1.11:514", stale: true},
		{name: "host-mode port", client: outside, target: "192.0.2.1:7600", backend: "10.0.1.10:7000"},
		{name: "another program's translation", client: outside, target: "192.0.2.1:7700", backend: "172.17.0.2:7000"},
		{name: "range, before its rule", client: outside, target: "192.0.2.1:7109", stale: true},
		{name: "range, served", client: outside, target: "192.0.2.1:7105", backend: "10.252.1.9:7105"},
		{name: "conflict", client: outside, target: "192.0.2.1:7002", backend: "172.17.0.2:7000"},
		{name: "conflict, sent by the program", client: "192.0.2.1:7002", target: outside},
		{name: "conflict on this address", client: "127.0.0.1:5000", target: "127.0.0.53:53"},
		{name: "conflict on another address", client: outside, target: "192.0.2.1:53", stale: true},
		{name: "VIP, before its rule", client: task, target: "10.0.1.2:514", stale: true},
		{name: "VIP, to a former backend", client: task, target: "10.0.1.3:514", backend: "10.0.1.11:514", stale: true},
		{name: "VIP, served at a mapped port", client: task, target: "10.0.1.2:7000", backend: "10.0.1.11:514"},
		{name: "VIP, the same address on the LAN", client: host, target: "10.0.1.2:514"},
		{name: "DNS, before its rule", client: task, target: "10.0.1.1:53", stale: true},
		{name: "DNS, to a former resolver", client: task, target: "10.0.1.1:53", backend: "10.252.1.254:4000", stale: true},
		{name: "DNS, served", client: task, target: "10.0.1.1:53", backend: "10.252.1.254:4053"},
		{name: "DNS, the same address on the LAN", client: host, target: "10.0.1.1:53"},
		{name: "outgoing, not masqueraded", client: task, target: "192.0.2.2:7000", stale: true},
		{name: "outgoing, masqueraded", client: task, target: "192.0.2.2:7000", masked: host},
		{name: "outgoing, to a task", client: task, target: "10.0.1.11:514"},
		{name: "outgoing, to the host", client: task, target: "192.0.2.1:514"},
		{name: "handover, before the engine's rule", client: outside, target: "192.0.2.1:7500", stale: true},
		{name: "handover, served", client: outside, target: "192.0.2.1:7500", backend: "172.18.0.2:7500"},
		{name: "handover, served by the proxy", client: outside6, target: "[fd00:2::1]:7500", answered: true},
		{name: "handover, of another host", client: host, target: "192.0.2.2:7500"},
	} {
		f := udpFlow{client: addrPort(c.client), target: addrPort(c.target), answered: c.answered}
		f.backend, f.masked = f.target, f.client
		if c.backend != "" {
			f.backend = addrPort(c.backend)
		}
		if c.masked != "" {
			f.masked = addrPort(c.masked)
		}
		if got := rules.stale(f); got != c.stale {
			t.Errorf("%s: stale is %v", c.name, got)
		}
	}
}

func TestOnlySomeChangesReadTheUDPFlows(t *testing.T) {
	addr, backend := netip.MustParseAddr("10.0.2.1"), []netip.AddrPort{netip.MustParseAddrPort("10.252.1.8:80")}
	for _, c := range []struct {
		name      string
		change    func(*Want)
		reads     bool
		withdrawn []uint16
	}{
		{"nothing", func(*Want) {}, false, nil},
		{"a new task", func(w *Want) { w.Known, w.VIPs[1].Backends = append(w.Known, addr), []netip.Addr{addr} }, false, nil},
		{"a TCP backend", func(w *Want) { w.Ports[5].Backends = backend }, false, nil},
		{"a removed TCP port and VIP", func(w *Want) { w.Ports, w.VIPs = w.Ports[:5], w.VIPs[:1] }, false, nil},
		{"a removed UDP port", func(w *Want) { w.Ports = w.Ports[1:] }, true, []uint16{53}},
		{"a shorter range", func(w *Want) { w.Ports[4].Last = 7107 }, true, []uint16{7108, 7109}},
		{"a new UDP port", func(w *Want) { w.Ports = append(w.Ports, Port{Protocol: "udp", Port: 9000}) }, true, nil},
		{"a first UDP backend", func(w *Want) { w.Ports[2].Backends = backend }, true, nil},
		{"a port that can wake", func(w *Want) { w.Ports[2].Hold = true }, true, nil},
		{"a new VIP", func(w *Want) { w.VIPs = append(w.VIPs, VIP{Addr: addr}) }, true, nil},
		{"a new gateway", func(w *Want) { w.Gateways = append(w.Gateways, addr) }, true, nil},
	} {
		changed := udpWant()
		c.change(&changed)
		before, after := narrow(udpWant(), changed)
		reads, withdrawn := redirectsUDP(before, after), withdrawnUDP(before, after)
		if reads != c.reads || !slices.Equal(withdrawn, c.withdrawn) {
			t.Errorf("%s: reads is %v, withdrawn are %v", c.name, reads, withdrawn)
		}
	}
}

func TestHandoverWaitsForTheNextOwner(t *testing.T) {
	h, start := newHandovers(), time.Now()
	h.add([]uint16{7000, 7001}, start)
	bound := map[uint16][]netip.Addr{7000: {netip.IPv6Unspecified()}}
	for i, step := range []struct {
		after   time.Duration
		sockets map[uint16][]netip.Addr
		due     []uint16
		more    bool
	}{
		{time.Second, nil, nil, true},
		{2 * time.Second, bound, nil, true},
		{3 * time.Second, bound, []uint16{7000}, true},
		{4 * time.Second, bound, nil, true},
		{handoverTime + time.Second, bound, nil, false},
	} {
		due, more := h.poll(start.Add(step.after), func() map[uint16][]netip.Addr { return step.sockets })
		if !slices.Equal(due, step.due) || more != step.more {
			t.Errorf("poll %d: due are %v, more is %v", i, due, more)
		}
	}
}
