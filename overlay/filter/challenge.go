package filter

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A connection without its conntrack entry is reset at the client's next segment, but a client that
// waits for a response sends none. A reset needs a sequence number that conntrack does not report.
// So the client gets a SYN-ACK, to which it must respond with an ACK whatever the sequence number
// is (RFC 5961, section 4.2). Unlike a SYN or an ACK, a SYN-ACK creates no entry here, and passes
// the connection tracking on the client's side.

const (
	ipv4HeaderSize = 20
	tcpHeaderSize  = 20
	flagsSYNACK    = 0x12
	hopLimit       = 64
)

// Any of these three packets can be lost, and nothing else would repeat it. Linux responds to one
// such segment in 500 ms, and a repetition does not affect a client that has been reset.
const (
	challengeRepeats  = 4
	challengeInterval = time.Second
)

// needsChallenge reports whether an entry is that of a translated TCP connection to a lost backend.
// It skips one that is closing, because a reset could discard a response that the client has not read yet.
func (d doomed) needsChallenge(entry []byte) bool {
	_, target, _ := tupleOf(attrBytes(entry, nl.CTA_TUPLE_ORIG))
	backend, _, _ := tupleOf(attrBytes(entry, nl.CTA_TUPLE_REPLY))
	hasLostBackend := d.gone[backend] && backend != target
	return hasLostBackend && tcpState(entry) == nl.TCP_CONNTRACK_ESTABLISHED
}

// challengeClient gets a connection reset, after its entry was deleted.
func challengeClient(entry []byte) error {
	client, target, _ := portTuple(attrBytes(entry, nl.CTA_TUPLE_ORIG), unix.IPPROTO_TCP)
	var mark uint32 // routes to a client on an overlay
	if value := attrBytes(entry, nl.CTA_MARK); len(value) == 4 {
		mark = binary.BigEndian.Uint32(value)
	}
	if err := sendPacket(synACK(target, client), client.Addr(), mark); err != nil {
		return fmt.Errorf("reset connection from %s to %s: %w", client, target, err)
	}
	return nil
}

// synACK returns an IP packet. The kernel fills in the length and checksum of an IPv4 header.
func synACK(from, to netip.AddrPort) []byte {
	addrs := slices.Concat(from.Addr().AsSlice(), to.Addr().AsSlice())
	segment := make([]byte, tcpHeaderSize)
	binary.BigEndian.PutUint16(segment, from.Port())
	binary.BigEndian.PutUint16(segment[2:], to.Port())
	segment[12] = tcpHeaderSize / 4 << 4
	segment[13] = flagsSYNACK
	// The pseudo-header of IPv6 has another layout, but the same sum.
	binary.BigEndian.PutUint16(segment[16:], checksum(slices.Concat(addrs, []byte{0, unix.IPPROTO_TCP, 0, tcpHeaderSize}, segment)))

	header := []byte{6 << 4, 0, 0, 0, 0, tcpHeaderSize, unix.IPPROTO_TCP, hopLimit}
	if to.Addr().Is4() {
		header = []byte{4<<4 | ipv4HeaderSize/4, 0, 0, 0, 0, 0, 0, 0, hopLimit, unix.IPPROTO_TCP, 0, 0}
	}
	return slices.Concat(header, addrs, segment)
}

// checksum is the Internet checksum (RFC 1071) of an even number of bytes.
func checksum(data []byte) (sum uint16) {
	for pair := range slices.Chunk(data, 2) {
		word := binary.BigEndian.Uint16(pair)
		sum += word
		if sum < word { // carry
			sum++
		}
	}
	return ^sum
}

func sendPacket(packet []byte, to netip.Addr, mark uint32) error {
	domain := unix.AF_INET6
	var destination unix.Sockaddr = &unix.SockaddrInet6{Addr: to.As16()}
	if to.Is4() {
		domain = unix.AF_INET
		destination = &unix.SockaddrInet4{Addr: to.As4()}
	}
	fd, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return err
	}
	defer unix.Close(fd) //nolint:errcheck // nothing is buffered
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, int(mark)); err != nil {
		return err
	}
	return unix.Sendto(fd, packet, 0, destination)
}
