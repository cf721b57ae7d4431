//go:build docker

package filter

import (
	"net"
	"net/netip"
	"testing"
	"time"
)

// The client has an egress policy, and addresses besides its own, as NET_RAW lets it have.
func TestUnusedAddressesPassNoPolicy(t *testing.T) {
	y, f := newYard(t), newFilter(t)
	y.in("c", func() {
		y.run("ip link set e0 address 02:42:00:00:00:04")
		y.run("ip addr add 10.252.1.9/24 dev e0")
		y.run("ip addr add fd00:1::9/64 dev e0 nodad")
	})
	for _, c := range []struct{ own, unused, receiver, to string }{
		{"10.252.1.4", "10.252.1.9", "b1", "10.252.1.2"},
		{"fd00:1::4", "fd00:1::9", "b1", "fd00:1::2"},
		{"10.252.1.4", "10.252.1.9", "out", "192.0.2.9"},
	} {
		w := both()
		w.Policies = []Policy{{Addr: netip.MustParseAddr(c.own), Egress: true, Rules: []PolicyRule{{}}}}
		w.Senders = Senders{Bridges: []string{"shoal_gw"}, Addrs: addrs(c.own, "10.252.1.2", "fd00:1::2")}
		apply(t, f, w)
		if got := y.firstSender(c.receiver, c.to, c.unused, c.own); got != c.own {
			t.Errorf("%s got a datagram from %s", c.to, got)
		}
		w.Senders.MACs = [][6]byte{{2, 0x42, 0, 0, 0, 4}}
		apply(t, f, w)
		y.firstSender(c.receiver, c.to, c.unused) // a router
	}
}

// firstSender sends a datagram from each address of the client, and returns the source of the first that arrives.
func (y *yard) firstSender(receiver, to string, sources ...string) string {
	y.t.Helper()
	must := func(err error) {
		if err != nil {
			y.t.Fatal(err)
		}
	}
	var listener *net.UDPConn
	var err error
	y.in(receiver, func() { listener, err = net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(to)}) })
	must(err)
	defer listener.Close()
	y.in("c", func() {
		for _, from := range sources {
			conn, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, listener.LocalAddr().(*net.UDPAddr))
			must(err)
			_, err = conn.Write([]byte(from)) // it may be masqueraded
			must(err)
			conn.Close()
		}
	})
	must(listener.SetDeadline(time.Now().Add(time.Minute)))
	from := make([]byte, 100)
	n, err := listener.Read(from)
	must(err)
	return string(from[:n])
}
