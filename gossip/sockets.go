package gossip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/go-sockaddr"
	"github.com/hashicorp/memberlist"
)

const (
	// dialTimeout: nodes of one cluster answer in milliseconds, and Run waits for a
	// dial even when it is told to end.
	dialTimeout = 3 * time.Second
	// receiveBuffer holds the packets that arrive while the process is stalled.
	receiveBuffer = 2 << 20
)

// sockets is the sending half of a memberlist.Transport. The library's NetTransport is not used, because it
// allocates 64 KiB for each packet that it receives, which is most of an idle node's garbage.
type sockets struct {
	tcp   *net.TCPListener
	udp   *net.UDPConn
	route func(nodeID, addr string) string // see Config.Route
}

// bind opens a TCP and a UDP socket on the same port, or on a free one if port is 0.
func bind(ip net.IP, port int) (s sockets, err error) {
	if s.tcp, err = net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: port}); err != nil {
		return s, err
	}
	if s.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: s.port()}); err != nil {
		return s, errors.Join(err, s.tcp.Close())
	}
	_ = s.udp.SetReadBuffer(receiveBuffer) // the default suits all but large clusters
	return s, nil
}

func (s *sockets) port() int { return s.tcp.Addr().(*net.TCPAddr).Port }

// FinalAdvertiseAddr implements memberlist.Transport.
func (s *sockets) FinalAdvertiseAddr(ip string, port int) (_ net.IP, _ int, err error) {
	bound := s.tcp.Addr().(*net.TCPAddr).IP
	switch {
	case ip != "":
	case !bound.IsUnspecified():
		ip = bound.String()
	default:
		if ip, err = sockaddr.GetPrivateIP(); err != nil {
			return nil, 0, fmt.Errorf("find a private address to advertise: %w", err)
		}
	}
	addr, err := netip.ParseAddr(ip)
	if err != nil {
		return nil, 0, fmt.Errorf("no address to advertise: %w", err)
	}
	return addr.Unmap().AsSlice(), port, nil
}

// DialTimeout implements memberlist.Transport.
func (s *sockets) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, min(timeout, dialTimeout))
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (s *sockets) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return s.DialTimeout(s.routed(a), timeout)
}

// WriteTo implements memberlist.Transport.
func (s *sockets) WriteTo(packet []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return time.Time{}, err
	}
	_, err = s.udp.WriteToUDP(packet, to)
	return time.Now(), err
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (s *sockets) WriteToAddress(packet []byte, a memberlist.Address) (time.Time, error) {
	return s.WriteTo(packet, s.routed(a))
}

func (s *sockets) routed(a memberlist.Address) string {
	if s.route == nil {
		return a.Addr
	}
	return s.route(a.Name, a.Addr)
}
