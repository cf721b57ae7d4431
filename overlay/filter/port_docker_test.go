//go:build docker

package filter

import (
	"net"
	"net/netip"
	"testing"
)

func TestLoopbackListenerKeepsOnlyItsAddress(t *testing.T) {
	y := newYard(t)
	y.serve("b1", "80")
	y.serve("b2", "80")
	local, err := net.Listen("tcp4", "127.0.0.53:8080")
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	go func() {
		if conn, err := local.Accept(); err == nil {
			conn.Read(make([]byte, 16))
			conn.Write([]byte("local\n"))
			conn.Close()
		}
	}()
	if r := apply(t, newFilter(t), both()); len(r.Taken) > 0 {
		t.Errorf("conflicts: %v", r.Taken)
	}
	if got, _ := y.asks("host", "127.0.0.53:8080", 1); len(got) != 1 || got[0] != "local" {
		t.Errorf("the host's program lost its address to %v", got)
	}
	if got, _ := y.asks("out", "192.0.2.1:8080", 32); len(got) != 2 {
		t.Errorf("backends: %v", got)
	}
}

func TestPortRangesChange(t *testing.T) {
	y := newYard(t)
	y.serve("b1", "15000")
	f, w := newFilter(t), both()
	for _, last := range []uint16{19999, 15000, 16000} {
		w.Ports = []Port{{Protocol: "tcp", Port: 10000, Last: last, Backends: []netip.AddrPort{netip.MustParseAddrPort("10.252.1.2:0")}}}
		apply(t, f, w)
		if got, _ := y.asks("out", "192.0.2.1:15000", 1); len(got) != 1 || len(f.ports.reserved) > maxReserved {
			t.Errorf("range to %d: backends %v, %d descriptors", last, got, len(f.ports.reserved))
		}
	}
}
