// Package dialback lets a manager test whether it can reach a node that is joining.
//
// The node sends a nonce with its request and listens on its cluster port. The manager connects and
// repeats the nonce, so another host that has the same private address is not taken for the node.
package dialback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"
)

const (
	connectTime = 3 * time.Second
	// replyTime allows for a busy node. It passes in full only if the node has accepted the connection.
	replyTime  = 6 * time.Second
	udpTime    = 4 * time.Second
	udpResend  = 250 * time.Millisecond
	maxMessage = 256
)

// ErrUDP means that the cluster port was reached, but the UDP port was not.
var ErrUDP = errors.New("no response over UDP")

// call is what the manager sends over TCP.
type call struct {
	Nonce   string `json:"nonce"`
	UDPPort uint16 `json:"udpPort,omitempty"` // asks the node to echo the nonce there
}

type reply struct {
	IsNode     bool `json:"isNode"`
	ListensUDP bool `json:"listensUDP,omitempty"` // false if another program has the port
}

// Listen answers calls at addr until stop is called, which frees all ports.
func Listen(addr, nonce string) (stop func(), err error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(addr) // it was just used
	ctx, cancel := context.WithCancel(context.Background())
	s := &server{host: host, nonce: nonce, echoes: map[uint16]bool{}}
	context.AfterFunc(ctx, func() { l.Close() })
	s.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.running.Go(func() { s.answer(ctx, conn) })
		}
	})
	return func() {
		cancel()
		s.running.Wait()
	}, nil
}

type server struct {
	host, nonce string
	running     sync.WaitGroup

	mu     sync.Mutex
	echoes map[uint16]bool // the open UDP ports
}

func (s *server) answer(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var c call
	if json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&c) != nil || c.Nonce != s.nonce {
		return
	}
	r := reply{IsNode: true, ListensUDP: c.UDPPort != 0 && s.echo(ctx, c.UDPPort)}
	_ = json.NewEncoder(conn).Encode(r) // the manager notices a failure
}

// echo returns the nonce to those who send it to a UDP port, and reports whether the port is open.
func (s *server) echo(ctx context.Context, port uint16) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.echoes[port] {
		return true
	}
	conn, err := net.ListenPacket("udp", net.JoinHostPort(s.host, strconv.Itoa(int(port))))
	if err != nil {
		return false
	}
	s.echoes[port] = true
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // nothing is kept in it
	s.running.Go(func() {
		packet := make([]byte, maxMessage)
		for {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				_ = conn.Close() // returns once the port is free
				return
			}
			if string(packet[:n]) == s.nonce {
				_, _ = conn.WriteTo(packet[:n], from) // the manager sends again
			}
		}
	})
	return true
}

// Call returns nil if the node with the nonce answers at addr, and also on udpPort unless that is 0.
func Call(ctx context.Context, addr netip.AddrPort, nonce string, udpPort uint16) error {
	conn, err := (&net.Dialer{Timeout: connectTime}).DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var r reply
	err = errors.Join(conn.SetDeadline(time.Now().Add(replyTime)), json.NewEncoder(conn).Encode(call{Nonce: nonce, UDPPort: udpPort}))
	if err != nil || json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&r) != nil || !r.IsNode {
		return fmt.Errorf("another program or host responds at %s", addr)
	}
	if !r.ListensUDP {
		return nil
	}
	return callUDP(ctx, netip.AddrPortFrom(addr.Addr(), udpPort), nonce)
}

func callUDP(ctx context.Context, addr netip.AddrPort, nonce string) error {
	// Not connected, because a host with several addresses may respond from another one.
	conn, err := net.ListenUDP("udp", nil)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUDP, err)
	}
	defer func() { _ = conn.Close() }() // nothing is kept in it
	packet := make([]byte, maxMessage)
	for began := time.Now(); time.Since(began) < udpTime && ctx.Err() == nil; {
		_, _ = conn.WriteToUDPAddrPort([]byte(nonce), addr) // an error is a lost packet
		_ = conn.SetReadDeadline(time.Now().Add(udpResend))
		if n, err := conn.Read(packet); err == nil && string(packet[:n]) == nonce {
			return nil
		}
	}
	return ErrUDP
}
