//go:build docker

package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/integration/harness"
)

// sources sends datagrams from a task to a neighbour without ingress rules, so only the source filter can drop them.
func (p policySite) sources(t *testing.T) {
	h1, h2 := p.Host(1), p.Host(2)
	receiver := p.TaskNamespace(t, h1, "data_app")
	sender := p.TaskNamespace(t, h1, "data_db")
	for family, to := range receiver.Addrs(t, "eth0") {
		own := sender.Addrs(t, "eth0")[family]
		local := p.TaskNamespace(t, h1, "guest_db").Addrs(t, "")
		remote := p.TaskNamespace(t, h2, "data_app").Addrs(t, "eth0")[family]
		outside := []string{"198.51.100.7", "2001:db8::7"}[family]
		isOtherFamily := func(a string) bool { return netip.MustParseAddr(a).Is6() != (family == 1) }
		foreign := append(slices.DeleteFunc(local, isOtherFamily), remote, outside)
		awaitSenders(t, sender, receiver, to, foreign, own)
	}
}

// awaitSenders waits until a datagram from allowed arrives, and none of those from dropped that were sent before it.
func awaitSenders(t *testing.T, sender, receiver harness.Namespace, to string, dropped []string, allowed string) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprintf("a datagram from %s, and none from %v", allowed, dropped), func() (string, bool) {
		var listener net.PacketConn
		harness.Must(t, receiver.Do(func() (err error) {
			listener, err = net.ListenPacket("udp", harness.At(to, 0))
			return err
		}))
		defer listener.Close()
		for _, from := range append(slices.Clone(dropped), allowed) {
			harness.Must(t, sender.Do(func() error { return sendFrom(t.Context(), from, listener.LocalAddr()) }))
		}
		harness.Must(t, listener.SetDeadline(time.Now().Add(harness.AttemptTime)))
		_, first, err := listener.ReadFrom(make([]byte, 1))
		return fmt.Sprint(first, err), err == nil && first.(*net.UDPAddr).IP.String() == allowed
	})
}

// sendFrom uses a transparent socket, which NET_RAW permits, and which can have any address.
func sendFrom(ctx context.Context, from string, to net.Addr) error {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) (err error) {
		level, option := unix.SOL_IP, unix.IP_TRANSPARENT
		if network == "udp6" {
			level, option = unix.SOL_IPV6, unix.IPV6_TRANSPARENT
		}
		controlErr := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, 1) })
		return errors.Join(controlErr, err)
	}}
	conn, err := config.ListenPacket(ctx, "udp", harness.At(from, 0))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.WriteTo([]byte{1}, to)
	return err
}
