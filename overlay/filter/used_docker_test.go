//go:build docker

package filter

import (
	"maps"
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDestinationsOfTrafficAreNoted(t *testing.T) {
	y := newYard(t)
	f := newFilter(t)
	apply(t, f, both())
	if _, err := f.Audit(); err != nil {
		t.Fatal(err)
	}
	for to, protocol := range map[string]byte{
		"192.0.2.2:4789":   unix.IPPROTO_TCP,
		"[fd00:2::9]:4789": unix.IPPROTO_UDP,
		"192.0.2.3:4789":   unix.IPPROTO_ICMP, // a probe
		"192.0.2.4:7946":   unix.IPPROTO_TCP,  // not VXLAN
	} {
		const etherType, ipProtocol = 20, 31
		frame := vxlan(4097)
		frame[etherType] = unix.ETH_P_IP >> 8
		frame[ipProtocol] = protocol
		conn, err := net.Dial("udp", to)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Write(frame); err != nil {
			t.Fatal(err)
		}
	}
	want := map[netip.Addr]bool{netip.MustParseAddr("192.0.2.2"): true, netip.MustParseAddr("fd00:2::9"): true}
	if got, err := ReadUsed(); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	y.run("nft add table inet other") // so that the audit reads the table
	if r, err := f.Audit(); err != nil || len(r.Repaired) > 0 {
		t.Errorf("the audit repaired %q, error %v", r.Repaired, err)
	}
}
