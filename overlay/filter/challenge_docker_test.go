//go:build docker

package filter

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A client that only reads must get a reset too, whether or not the service has another backend.
func TestWaitingClientIsReset(t *testing.T) {
	for name, remaining := range map[string]int{"no backend": 0, "another backend": 1} {
		t.Run(name, func(t *testing.T) {
			y := newYard(t)
			y.serve("b1", "80")
			y.serve("b2", "80")
			for _, client := range []string{"c", "out", "host"} {
				y.in(client, func() { y.run("iptables -A INPUT ! -i lo -m conntrack --ctstate INVALID -j DROP") })
			}
			f := newFilter(t)
			apply(t, f, withBackends(0, 1))
			waiting := []net.Conn{
				y.openIdle("c", "10.252.1.100:80"),
				y.openIdle("out", "192.0.2.1:8080"),
				y.openIdle("out", "[fd00:2::1]:8080"),
				y.openIdle("host", "192.0.2.1:8080"),
				y.openIdle("host", "127.0.0.1:8080"),
			}
			y.run("ip link set vb1 down")
			apply(t, f, withBackends(1, remaining))
			if _, _, err := (doomed{gone: set("10.252.1.2", "fd00:1::2")}).forget(); err != nil {
				t.Fatal(err)
			}
			for _, conn := range waiting {
				if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
					t.Errorf("%v, want a reset", err)
				}
			}
		})
	}
}

func TestALostChallengeIsRepeated(t *testing.T) {
	y := newYard(t)
	y.serve("b1", "80")
	f := newFilter(t)
	apply(t, f, withBackends(0, 1))
	conn := y.openIdle("c", "10.252.1.100:80")
	const headerBytes = ipv4HeaderSize + tcpHeaderSize
	y.in("c", func() { // loses the first two
		y.run(fmt.Sprintf("iptables -A INPUT -p tcp --tcp-flags SYN,ACK SYN,ACK -m quota --quota %d -j DROP", 2*headerBytes))
	})
	y.run("ip link set vb1 down")
	apply(t, f, withBackends(1, 0))
	_, found, err := doomed{gone: set("10.252.1.2")}.forget()
	for d := (doubts{flows: found}); len(d.flows) > 0 && err == nil; d = d.next(time.Now()) {
		_, err = d.forget()
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("%v, want a reset", err)
	}
}

// withBackends is both with only some of its two backends.
func withBackends(first, count int) Want {
	w := both()
	w.VIPs[0].Backends = w.VIPs[0].Backends[first : first+count]
	all := w.Ports[0].Backends
	w.Ports[0].Backends = nil
	for i := first; i < first+count; i++ {
		w.Ports[0].Backends = append(w.Ports[0].Backends, all[i], all[i+2])
	}
	return w
}

// openIdle returns a connection that sends nothing more, not even a keepalive or a delayed ACK.
func (y *yard) openIdle(from, to string) (conn net.Conn) {
	y.t.Helper()
	y.in(from, func() {
		var err error
		dialer := net.Dialer{KeepAlive: -1}
		if conn, err = dialer.DialContext(y.t.Context(), "tcp", to); err != nil {
			y.t.Fatal(err)
		}
	})
	y.t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		y.t.Fatal(err)
	}
	return conn
}
