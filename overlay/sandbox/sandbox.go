// Package sandbox configures what the Docker Engine cannot in the network
// namespace of a running container: the ingress interface of the routing mesh,
// and the MTU, MAC address and alias of an existing interface.
//
// It keeps no state. Everything that it creates is removed with the namespace.
package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"

	"github.com/containerd/errdefs"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// Sandbox is the network namespace of a container.
type Sandbox struct {
	pid int
	ns  netns.NsHandle
	nl  *netlink.Handle
}

// Open returns the network namespace of a process. The namespace must contain
// addr, which guards against a reused process ID.
func Open(pid int, addr netip.Addr) (*Sandbox, error) {
	ns, err := netns.GetFromPid(pid)
	if err != nil {
		return nil, fmt.Errorf("open the network namespace of process %d: %w: %w", pid, errdefs.ErrUnavailable, err)
	}
	handle, err := netlink.NewHandleAt(ns, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("enter the network namespace of process %d: %w", pid, err), ns.Close())
	}
	s := &Sandbox{pid: pid, ns: ns, nl: handle}
	if _, err := s.linkWith(addr); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close releases the namespace.
func (s *Sandbox) Close() {
	s.nl.Close()
	_ = s.ns.Close() // read-only descriptor
}

// Exited reports whether the container's process has left the namespace.
func (s *Sandbox) Exited() bool {
	_, err := os.Stat(fmt.Sprintf("/proc/%d/ns/net", s.pid))
	return err != nil
}

// Do runs f on a thread inside the namespace. Sockets that f opens stay there.
func (s *Sandbox) Do(f func() error) error {
	done := make(chan error)
	go func() { done <- s.enter(f) }()
	return <-done
}

func (s *Sandbox) enter(f func() error) error {
	runtime.LockOSThread() // a thread that cannot return ends with its goroutine
	host, err := netns.Get()
	if err != nil {
		return err
	}
	defer host.Close() //nolint:errcheck // read-only descriptor
	if err = netns.Set(s.ns); err == nil {
		err = f()
	}
	if netns.Set(host) == nil {
		runtime.UnlockOSThread()
	}
	return err
}

// Dial connects from inside the namespace.
func (s *Sandbox) Dial(ctx context.Context, network string, to netip.AddrPort) (conn net.Conn, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	err = s.Do(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, to.String())
		return err
	})
	return conn, err
}

// SetLink sets the MTU and MAC address of the interface that has addr.
func (s *Sandbox) SetLink(addr netip.Addr, mtu int, mac net.HardwareAddr) error {
	link, err := s.linkWith(addr)
	if err != nil {
		return err
	}
	attrs := link.Attrs()
	if attrs.MTU != mtu && link.Type() == "veth" {
		if err := s.setMTU(link, mtu); err != nil {
			return fmt.Errorf("set the MTU of %s: %w", attrs.Name, err)
		}
	}
	if bytes.Equal(attrs.HardwareAddr, mac) {
		return nil
	}
	// Neighbours on the same bridge have cached the old address.
	if err := s.Do(func() error { return sysctl("ipv4", attrs.Name, "arp_notify", "1") }); err != nil {
		return err
	}
	if err := s.nl.LinkSetHardwareAddr(link, mac); err != nil {
		return fmt.Errorf("set the MAC address of %s: %w", attrs.Name, err)
	}
	return nil
}

// SetHostAlias replaces the alias of the host end of the interface that has addr, if that is a veth pair.
func (s *Sandbox) SetHostAlias(addr netip.Addr, next func(old string) string) error {
	link, err := s.linkWith(addr)
	if err != nil || link.Type() != "veth" {
		return err
	}
	peer, err := s.hostEnd(link)
	if err == nil {
		if alias := next(peer.Attrs().Alias); alias != peer.Attrs().Alias {
			err = netlink.LinkSetAlias(peer, alias)
		}
	}
	if err != nil {
		return fmt.Errorf("record the addresses of %s: %w", link.Attrs().Name, err)
	}
	return nil
}

// setMTU changes both ends of a veth pair.
func (s *Sandbox) setMTU(link netlink.Link, mtu int) error {
	peer, err := s.hostEnd(link)
	if err != nil {
		return err
	}
	return errors.Join(netlink.LinkSetMTU(peer, mtu), s.nl.LinkSetMTU(link, mtu))
}

func (s *Sandbox) hostEnd(link netlink.Link) (netlink.Link, error) {
	peer, err := netlink.LinkByIndex(link.Attrs().ParentIndex)
	if err != nil {
		return nil, err
	}
	namespace, err := netlink.GetNetNsIdByFd(int(s.ns))
	if err != nil {
		return nil, err
	}
	// A container with NET_ADMIN can create a pair whose index names another host interface.
	leadsHere := peer.Attrs().NetNsID == namespace && peer.Attrs().ParentIndex == link.Attrs().Index
	if peer.Type() != "veth" || !leadsHere {
		return nil, errors.New("its peer is not on the host")
	}
	return peer, nil
}

func (s *Sandbox) linkWith(addr netip.Addr) (netlink.Link, error) {
	list, err := s.nl.AddrList(nil, family(addr))
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, fmt.Errorf("list container addresses: %w", err)
	}
	for _, a := range list {
		if fromIP(a.IP) == addr {
			return s.nl.LinkByIndex(a.LinkIndex)
		}
	}
	return nil, fmt.Errorf("process %d has no interface with address %s: %w", s.pid, addr, errdefs.ErrUnavailable)
}

// sysctl changes a setting of an interface in the calling thread's namespace.
func sysctl(family, link, name, value string) error {
	return os.WriteFile("/proc/sys/net/"+family+"/conf/"+link+"/"+name, []byte(value), 0o644)
}

func family(a netip.Addr) int {
	if a.Is4() {
		return netlink.FAMILY_V4
	}
	return netlink.FAMILY_V6
}

func fromIP(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip) // nil becomes the zero address
	return a.Unmap()
}

func hostNet(a netip.Addr) *net.IPNet { return netlink.NewIPNet(a.AsSlice()) }
