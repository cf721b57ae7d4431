//go:build docker

package integration

import (
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/vishvananda/netns"

	"shoal/integration/lab"
)

// namespace is the path of the network namespace of a lab host or container.
// Opening sockets there is much faster than docker exec.
type namespace string

// attemptTime is how long one connection attempt waits for an answer.
const attemptTime = 1500 * time.Millisecond

func hostNamespace(h *lab.Host) namespace {
	return namespace(fmt.Sprintf("/proc/%d/ns/net", h.Engine().PID()))
}

func (s *site) containerNamespace(t testing.TB, h *lab.Host, name string) namespace {
	t.Helper()
	c, err := s.engines[h].ContainerInspect(t.Context(), name)
	ok(t, err)
	return namespace(fmt.Sprintf("/proc/%d/root/proc/%d/ns/net", h.Engine().PID(), c.State.Pid))
}

func (s *site) taskNamespace(t testing.TB, h *lab.Host, service string) namespace {
	t.Helper()
	return s.containerNamespace(t, h, s.containerOf(t, h, service))
}

func (ns namespace) do(f func() error) error {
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

func (ns namespace) dial(network, addr string) (conn net.Conn, err error) {
	err = ns.do(func() (err error) {
		if conn, err = net.DialTimeout(network, addr, attemptTime); err != nil {
			return err
		}
		return conn.SetDeadline(time.Now().Add(attemptTime))
	})
	return conn, err
}

// get requests the sample program's page. The request fills several packets.
func (ns namespace) get(addr string) (string, error) {
	conn, err := ns.dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET / HTTP/1.0\r\nPadding: %s\r\n\r\n", strings.Repeat("x", 8000))
	page, err := io.ReadAll(conn)
	return string(page), err
}

// reaches waits until the page at addr contains want.
func (ns namespace) reaches(t testing.TB, addr, want string) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%q from %s", want, addr), func() (string, bool) {
		page, err := ns.get(addr)
		return fmt.Sprint(page, err), strings.Contains(page, want)
	})
}

// addrs returns the global addresses of an interface, IPv4 first, or of all
// interfaces if name is empty.
func (ns namespace) addrs(t testing.TB, name string) (found []string) {
	t.Helper()
	var list []net.Addr
	ok(t, ns.do(func() (err error) {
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

// resolve sends one query to the container's resolver and does not retry.
func (ns namespace) resolve(ctx context.Context, name string) (addrs []string, err error) {
	conn, err := ns.dial("udp", "127.0.0.11:53")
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

func (ns namespace) resolves(t testing.TB, name, want string) {
	t.Helper()
	waitFor(t, name+" to resolve to "+want, func() (string, bool) {
		addrs, err := ns.resolve(t.Context(), name)
		return fmt.Sprint(addrs, err), slices.Equal(addrs, []string{want})
	})
}

// serveDNS answers every query on addr with one address.
func (ns namespace) serveDNS(t testing.TB, addr, answer string) {
	t.Helper()
	server := &dns.Server{Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(answer)}}
		w.WriteMsg(reply)
	})}
	ok(t, ns.do(func() (err error) {
		server.PacketConn, err = net.ListenPacket("udp4", at(addr, 53))
		return err
	}))
	done := make(chan error)
	go func() { done <- server.ActivateAndServe() }()
	t.Cleanup(func() { server.PacketConn.Close(); <-done })
}

// onHost runs a shell script on a host and returns its output.
func onHost(t testing.TB, h *lab.Host, format string, args ...any) string {
	t.Helper()
	out, err := h.Run(t.Context(), "sh", "-ec", fmt.Sprintf(format, args...))
	ok(t, err)
	return out
}
