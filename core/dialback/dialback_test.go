package dialback

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

func TestCall(t *testing.T) {
	taken, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	takenPort := taken.LocalAddr().(*net.UDPAddr).AddrPort().Port()

	node := netip.MustParseAddrPort("127.61.0.1:12377") // no other test uses this address
	stop, err := Listen(node.String(), "nonce")
	if err != nil {
		t.Fatal(err)
	}
	for _, udpPort := range []uint16{0, 14790, 14790, takenPort} {
		if err := Call(t.Context(), node, "nonce", udpPort); err != nil {
			t.Errorf("with UDP port %d: %v", udpPort, err)
		}
	}
	if err := Call(t.Context(), node, "of another node", 0); err == nil || errors.Is(err, ErrUDP) {
		t.Errorf("another node at the address: %v", err)
	}
	stop()
	if err := Call(t.Context(), node, "nonce", 0); err == nil {
		t.Error("it answers after stop")
	}
	echo, err := net.ListenPacket("udp", "127.61.0.1:14790")
	if err != nil {
		t.Fatalf("the UDP port is not free after stop: %v", err)
	}
	_ = echo.Close()
}
