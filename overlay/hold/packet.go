package hold

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// packet is a packet that waits in the kernel for a verdict.
type packet struct {
	queue Queue
	id    uint32
	flow  flow
}

// flow identifies a connection. It is zero for a packet that opens none.
type flow struct {
	protocol string // tcp or udp
	from, to netip.AddrPort
}

func (f flow) port() Port { return Port{f.protocol, f.to.Port()} }

// parseFlow reads the headers of a TCP SYN or a UDP datagram. IPv6 extension
// headers are not supported.
func parseFlow(b []byte) flow {
	var from, to netip.Addr
	var protocol byte
	switch {
	case len(b) >= 20 && b[0]>>4 == 4:
		from, to, protocol = netip.AddrFrom4([4]byte(b[12:])), netip.AddrFrom4([4]byte(b[16:])), b[9]
		b = b[min(len(b), int(b[0]&0xf)*4):]
	case len(b) >= 40 && b[0]>>4 == 6:
		from, to, protocol = netip.AddrFrom16([16]byte(b[8:])), netip.AddrFrom16([16]byte(b[24:])), b[6]
		b = b[40:]
	}
	const flags, syn, rst, ack = 13, 0x02, 0x04, 0x10
	var f flow
	switch {
	case protocol == unix.IPPROTO_TCP && len(b) > flags && b[flags]&(syn|rst|ack) == syn:
		f.protocol = "tcp"
	case protocol == unix.IPPROTO_UDP && len(b) >= 4:
		f.protocol = "udp"
	default:
		return f
	}
	f.from, f.to = netip.AddrPortFrom(from, binary.BigEndian.Uint16(b)), netip.AddrPortFrom(to, binary.BigEndian.Uint16(b[2:]))
	return f
}
