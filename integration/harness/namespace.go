package harness

import (
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/vishvananda/netns"

	"shoal/integration/lab"
)

// Namespace is the path of the network namespace of a lab host or container.
// Opening sockets there is much faster than docker exec.
type Namespace string

// Outside is the namespace of the test process.
const Outside Namespace = "/proc/thread-self/ns/net"

// AttemptTime is how long one connection attempt waits for an answer.
const AttemptTime = 1500 * time.Millisecond

// At joins an address and a port.
func At(addr string, port int) string { return net.JoinHostPort(addr, strconv.Itoa(port)) }

// HostNamespace returns the namespace of a host that has power.
func HostNamespace(h *lab.Host) Namespace { return Namespace(h.NetNamespace()) }

// ContainerNamespace returns the namespace of a container on h.
func (s *Site) ContainerNamespace(t testing.TB, h *lab.Host, name string) Namespace {
	t.Helper()
	c, err := s.Engines[h].ContainerInspect(t.Context(), name)
	Must(t, err)
	return Namespace(fmt.Sprintf("/proc/%d/root/proc/%d/ns/net", h.Engine().PID(), c.State.Pid))
}

// TaskNamespace returns the namespace of a service's task on h.
func (s *Site) TaskNamespace(t testing.TB, h *lab.Host, service string) Namespace {
	t.Helper()
	return s.ContainerNamespace(t, h, s.ContainerOf(t, h, service))
}

// Do calls f on a thread that is in the namespace.
func (ns Namespace) Do(f func() error) error {
	target, err := netns.GetFromPath(string(ns))
	if err != nil {
		return err
	}
	defer target.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := netns.Get()
	if err != nil {
		return err
	}
	defer own.Close()
	if err := netns.Set(target); err != nil {
		return err
	}
	defer netns.Set(own)
	return f()
}

// Dial connects from the namespace; the connection expires after AttemptTime.
func (ns Namespace) Dial(network, addr string) (conn net.Conn, err error) {
	err = ns.Do(func() (err error) {
		if conn, err = net.DialTimeout(network, addr, AttemptTime); err != nil {
			return err
		}
		return conn.SetDeadline(time.Now().Add(AttemptTime))
	})
	return conn, err
}

// Connect makes one attempt that outlasts the time for which a node holds it.
func (ns Namespace) Connect(network, addr string) (conn net.Conn, err error) {
	err = ns.Do(func() (err error) {
		if conn, err = net.DialTimeout(network, addr, Patience); err != nil {
			return err
		}
		return conn.SetDeadline(time.Now().Add(Patience))
	})
	return conn, err
}

// Accepts reports whether a TCP connection to addr succeeds.
func (ns Namespace) Accepts(addr string) bool {
	conn, err := ns.Dial("tcp", addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Get requests the sample program's page. The request fills several packets.
func (ns Namespace) Get(addr string) (string, error) {
	conn, err := ns.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET / HTTP/1.0\r\nPadding: %s\r\n\r\n", strings.Repeat("x", 8000))
	page, err := io.ReadAll(conn)
	return string(page), err
}

// Reaches waits until the page at addr contains want.
func (ns Namespace) Reaches(t testing.TB, addr, want string) {
	t.Helper()
	WaitFor(t, fmt.Sprintf("%q from %s", want, addr), func() (string, bool) {
		page, err := ns.Get(addr)
		return fmt.Sprint(page, err), strings.Contains(page, want)
	})
}

// Served requests the sample page once and checks that it contains want.
func (ns Namespace) Served(t testing.TB, addr, want string) {
	t.Helper()
	conn, err := ns.Connect("tcp", addr)
	if err != nil {
		t.Errorf("from %s: %v", ns, err)
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.0\r\n\r\n")
	if page, err := io.ReadAll(conn); err != nil || !strings.Contains(string(page), want) {
		t.Errorf("from %s to %s: got %q, want %q; error %v", ns, addr, page, want, err)
	}
}

// Addrs returns the global addresses of an interface, IPv4 first, or of all
// interfaces if name is empty.
func (ns Namespace) Addrs(t testing.TB, name string) (found []string) {
	t.Helper()
	var list []net.Addr
	Must(t, ns.Do(func() (err error) {
		if name == "" {
			list, err = net.InterfaceAddrs()
			return err
		}
		link, err := net.InterfaceByName(name)
		if err == nil {
			list, err = link.Addrs()
		}
		return err
	}))
	for _, a := range list {
		if ip := a.(*net.IPNet).IP; ip.IsGlobalUnicast() {
			found = append(found, ip.String())
		}
	}
	return found
}

// Resolve sends one query to the container's resolver and does not retry.
func (ns Namespace) Resolve(ctx context.Context, name string) (addrs []string, err error) {
	conn, err := ns.Dial("udp", "127.0.0.11:53")
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	client := dns.Client{Timeout: 10 * time.Second}
	reply, _, err := client.ExchangeWithConnContext(ctx, new(dns.Msg).SetQuestion(name+".", dns.TypeA), &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	for _, record := range reply.Answer {
		addrs = append(addrs, dns.Field(record, 1))
	}
	return addrs, nil
}

// Resolves waits until name resolves to exactly one address.
func (ns Namespace) Resolves(t testing.TB, name, want string) {
	t.Helper()
	WaitFor(t, name+" to resolve to "+want, func() (string, bool) {
		addrs, err := ns.Resolve(t.Context(), name)
		return fmt.Sprint(addrs, err), slices.Equal(addrs, []string{want})
	})
}
