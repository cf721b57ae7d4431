package harness

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/integration/lab"
)

// UDPClient sends to the sample program's echo from one socket until the test
// ends, as WireGuard or syslog would.
type UDPClient struct {
	conn   net.Conn
	answer atomic.Pointer[string] // the latest
}

// StartUDP returns a client that has sent its first datagram.
func (ns Namespace) StartUDP(t testing.TB, addr string) *UDPClient {
	t.Helper()
	conn, err := ns.Dial("udp", addr)
	Must(t, err)
	c := &UDPClient{conn: conn}
	_, err = conn.Write([]byte("x"))
	Must(t, err)
	var running sync.WaitGroup
	running.Go(func() { c.run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		conn.Close()
	})
	return c
}

func (c *UDPClient) run(ctx context.Context) {
	buf := make([]byte, 512)
	for ctx.Err() == nil {
		next := time.Now().Add(100 * time.Millisecond)
		_ = c.conn.SetDeadline(next)
		_, _ = c.conn.Write([]byte("x")) // fails while the port is refused
		for time.Now().Before(next) {
			n, err := c.conn.Read(buf)
			if err == nil {
				c.answer.Store(new(string(buf[:n])))
			}
		}
	}
}

// Answered waits for a new answer that contains want. Answers have the form
// "HOSTNAME to CLIENT: x".
func (c *UDPClient) Answered(t testing.TB, want string) {
	t.Helper()
	c.answer.Store(nil)
	WaitFor(t, "a datagram with '"+want+"' from "+c.conn.RemoteAddr().String(), func() (string, bool) {
		answer := c.answer.Load()
		if answer == nil {
			return "no answer", false
		}
		return *answer, strings.Contains(*answer, want)
	})
}

// AwaitUntranslated waits until h has a conntrack entry without NAT for an IPv4 client.
func (c *UDPClient) AwaitUntranslated(t testing.TB, h *lab.Host) {
	t.Helper()
	source, target := c.conn.LocalAddr().(*net.UDPAddr), c.conn.RemoteAddr().(*net.UDPAddr)
	WaitFor(t, "a conntrack entry on "+h.Name, func() (string, bool) {
		entry := OnHost(t, h, "grep 'dst=%s sport=%d dport=%d ' /proc/net/nf_conntrack || true", target.IP, source.Port, target.Port)
		unchanged := fmt.Sprintf("src=%s dst=%s sport=%d ", target.IP, source.IP, target.Port)
		return entry, strings.Contains(entry, unchanged)
	})
}
