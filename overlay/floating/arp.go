package floating

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// The layout of ARP for IPv4 over Ethernet.
const (
	requestHeader = "\x00\x01\x08\x00\x06\x04\x00\x01"
	senderMACAt   = 8
	senderAt      = 14
	targetAt      = 24
	packetBytes   = 28
	macBytes      = 6
)

// arpSocket sends and receives the ARP packets about one address on one interface.
type arpSocket struct {
	fd        int
	addr      netip.Addr
	broadcast unix.SockaddrLinklayer
}

func openARP(ifindex int, addr netip.Addr) (*arpSocket, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open an ARP socket, which needs CAP_NET_RAW: %w", err)
	}
	s := &arpSocket{fd: fd, addr: addr, broadcast: unix.SockaddrLinklayer{
		Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP)),
		Ifindex:  ifindex, Halen: macBytes, Addr: [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
	}}
	// Without a filter, the other packets of a large LAN could fill the buffer within a tick.
	const load, equal = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	ip := binary.BigEndian.Uint32(addr.AsSlice())
	filter := []unix.SockFilter{
		{Code: load, K: senderAt},
		{Code: equal, K: ip, Jt: 2},
		{Code: load, K: targetAt},
		{Code: equal, K: ip, Jf: 1},
		{Code: unix.BPF_RET, K: packetBytes},
		{Code: unix.BPF_RET},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	err = cmp.Or(unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program), unix.Bind(fd, &s.broadcast))
	if err != nil {
		s.close()
		return nil, fmt.Errorf("bind an ARP socket: %w", err)
	}
	return s, nil
}

func (s *arpSocket) close() {
	if s != nil {
		_ = unix.Close(s.fd)
	}
}

// send broadcasts a probe or an announcement as in RFC 5227.
func (s *arpSocket) send(m message) error {
	sender := s.addr
	if m.kind == probe {
		sender = netip.IPv4Unspecified()
	}
	packet := slices.Concat([]byte(requestHeader), []byte(m.from), sender.AsSlice(), make([]byte, macBytes), s.addr.AsSlice())
	err := unix.Sendto(s.fd, packet, 0, &s.broadcast)
	if err != nil {
		return fmt.Errorf("send ARP: %w", err)
	}
	return nil
}

// receive returns what has arrived, without waiting.
func (s *arpSocket) receive() (messages []message) {
	var packet [packetBytes]byte
	for range 1024 { // a flood must not stop the renewals
		n, err := unix.Read(s.fd, packet[:])
		if err != nil { // none is left, or the interface was down
			break
		}
		sender, target := netip.AddrFrom4([4]byte(packet[senderAt:])), netip.AddrFrom4([4]byte(packet[targetAt:]))
		from := mac(packet[senderMACAt:senderAt])
		switch {
		case n < packetBytes:
		case sender == target:
			messages = append(messages, message{announcement, from})
		case sender == s.addr:
			messages = append(messages, message{inUse, from})
		case sender.IsUnspecified():
			messages = append(messages, message{probe, from})
		}
	}
	return messages
}
