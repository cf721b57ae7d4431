//go:build docker

package tunnel

import (
	"net"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/conn"
)

const (
	bindPort = 7947
	peerPort = 7948
)

// addLocalAddress adds an address to the loopback device.
func addLocalAddress(t *testing.T, ip string) {
	t.Helper()
	loopback, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(loopback))
	addr := &netlink.Addr{IPNet: netlink.NewIPNet(net.ParseIP(ip)), Flags: unix.IFA_F_NODAD}
	must(t, netlink.AddrAdd(loopback, addr))
	// The kernel adds the local route of an IPv6 address asynchronously.
	deadline := time.Now().Add(patience)
	for range time.Tick(time.Millisecond) {
		routes, err := netlink.RouteGet(addr.IP)
		isLocal := err == nil && routes[0].Type == unix.RTN_LOCAL
		if isLocal {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s has no local route: %v, %v", ip, routes, err)
		}
	}
}

func listenAsPeer(t *testing.T, ip string) *net.UDPConn {
	t.Helper()
	addLocalAddress(t, ip)
	peer, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(ip), Port: peerPort})
	must(t, err)
	t.Cleanup(func() { peer.Close() })
	return peer
}

// deliver sends a packet that must reach the peer from the bind's port.
func deliver(t *testing.T, bind conn.Bind, peer *net.UDPConn) {
	t.Helper()
	want := peer.LocalAddr().String()
	to, err := bind.ParseEndpoint(want)
	must(t, err)
	must(t, bind.Send([][]byte{[]byte(want)}, to))
	must(t, peer.SetReadDeadline(time.Now().Add(30*time.Second)))
	packet := make([]byte, 100)
	size, from, err := peer.ReadFromUDPAddrPort(packet)
	must(t, err)
	if got := string(packet[:size]); got != want {
		t.Fatalf("%s received the packet for %s", want, got)
	}
	if from.Port() != bindPort {
		t.Errorf("the packet for %s came from %s", want, from)
	}
}

func TestBindReachesPeersOfBothFamilies(t *testing.T) {
	if !inside(t) {
		return
	}
	peers := []*net.UDPConn{listenAsPeer(t, "2001:db8::a"), listenAsPeer(t, "192.0.2.1"), listenAsPeer(t, "2001:db8::b")}
	bind := newDualStackBind()
	for range 10 { // WireGuard opens the bind again when its link comes up.
		_, _, err := bind.Open(bindPort)
		must(t, err)
		for _, peer := range peers {
			deliver(t, bind, peer)
		}
		must(t, bind.Close())
	}
}
