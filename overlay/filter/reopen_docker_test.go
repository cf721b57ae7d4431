//go:build docker

package filter

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A task that stops resets the connections whose requests it has not read. The client's port is
// free at once, and its next connection from there must reach a task that still serves.
func TestPortOfAResetConnectionIsBalancedAgain(t *testing.T) {
	const stopping = "10.252.1.2"
	for _, c := range []struct {
		name, client, address string
		removed               doomed
		resetsFirst           bool
	}{
		{"VIP", "c", "10.252.1.100:80", doomed{stopped: set(stopping)}, false},
		{"published port", "out", "192.0.2.1:8080", doomed{stopped: set(stopping)}, false},
		{"crash", "out", "192.0.2.1:8080", doomed{stopped: set(stopping)}, true},
		{"crash and removal", "out", "192.0.2.1:8080", doomed{gone: set(stopping)}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			y := newYard(t)
			y.serve("b2", "80")
			f := newFilter(t)
			apply(t, f, withBackend(0))
			client, reset := y.openToReset(c.client, c.address)
			if c.resetsFirst {
				reset()
			}
			apply(t, f, withBackend(1))
			if _, _, err := c.removed.forget(); err != nil {
				t.Fatal(err)
			}
			if !c.resetsFirst {
				reset()
			}

			y.in(c.client, func() {
				dialer := net.Dialer{LocalAddr: client.LocalAddr(), Timeout: time.Minute}
				again, err := dialer.DialContext(t.Context(), "tcp", c.address)
				if err != nil {
					t.Fatal(err)
				}
				defer again.Close()
				if backend, _, err := say(again); backend != "b2" || err != nil {
					t.Errorf("%q responds: %v, want b2", backend, err)
				}
			})
		})
	}
}

// withBackend is both() with only one of the backends.
func withBackend(index int) Want {
	w := both()
	w.VIPs[0].Backends = w.VIPs[0].Backends[index : index+1]
	w.Ports[0].Backends = w.Ports[0].Backends[index : index+1]
	return w
}

// openToReset connects to an address that b1 serves. The function makes b1 reset the connection.
func (y *yard) openToReset(from, to string) (client net.Conn, reset func()) {
	t := y.t
	t.Helper()
	var listener *net.TCPListener
	var err error
	y.in("b1", func() { listener, err = net.ListenTCP("tcp", &net.TCPAddr{Port: 80}) })
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if client, err = y.open(from, to); err != nil {
		t.Fatal(err)
	}
	server, err := listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	return client, func() {
		if err := errors.Join(server.SetLinger(0), server.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
			t.Fatalf("the client reads %v, want a reset", err)
		}
		client.Close()
	}
}
