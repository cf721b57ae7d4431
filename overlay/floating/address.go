package floating

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// ErrNoSubnet means that this host cannot hold the address.
var ErrNoSubnet = errors.New("it is on no Ethernet subnet of this host: choose an unused IPv4 address on the hosts' LAN")

// assign adds or renews the address. As a /32 it is on no route's subnet, so the kernel does not choose it as a source.
// It is deprecated from the start, which distinguishes it from a DHCP lease.
func assign(link netlink.Link, addr netip.Addr) error {
	err := netlink.AddrReplace(link, &netlink.Addr{IPNet: netlink.NewIPNet(addr.AsSlice()), ValidLft: lifetimeSeconds})
	if err != nil {
		return fmt.Errorf("add it to %s: %w", link.Attrs().Name, err)
	}
	return nil
}

func isFloating(a netlink.Addr, addr netip.Addr) bool {
	ones, bits := a.Mask.Size()
	return a.IP.Equal(addr.AsSlice()) && ones == bits && a.Flags&(unix.IFA_F_DEPRECATED|unix.IFA_F_PERMANENT) == unix.IFA_F_DEPRECATED
}

func listAddrs() (list []netlink.Addr, err error) {
	for range 5 {
		list, err = netlink.AddrList(nil, netlink.FAMILY_V4)
		if err == nil { // starting containers can interrupt the listing
			return list, nil
		}
	}
	return nil, fmt.Errorf("list addresses: %w", err)
}

// Held reports whether this host has addr as a floating address, which must not be taken for its own.
func Held(addr netip.Addr) bool {
	list, _ := listAddrs()
	return slices.ContainsFunc(list, func(a netlink.Addr) bool { return isFloating(a, addr) })
}

// Release removes the floating address if this host has it. It never removes one of the host's own.
func Release(addr netip.Addr) error {
	list, err := listAddrs()
	for _, a := range list {
		if !isFloating(a, addr) {
			continue
		}
		err := netlink.AddrDel(&netlink.Device{Index: a.LinkIndex}, &netlink.Addr{IPNet: a.IPNet})
		if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
			return fmt.Errorf("remove %s: %w", addr, err)
		}
	}
	return err
}

// locate returns the interface for the address, preferably one with a carrier, and whether it has the address.
func locate(addr netip.Addr) (link netlink.Link, assigned bool, err error) {
	list, err := listAddrs()
	if err != nil {
		return nil, false, err
	}
	for _, a := range list {
		switch {
		case !addr.Is4() || isFloating(a, addr) || !a.Contains(addr.AsSlice()):
			continue
		case a.IP.Equal(addr.AsSlice()):
			return nil, false, errors.New("it is an address of this host: choose an unused one")
		case reserved(addr, a.Mask):
			return nil, false, errors.New("it is the network or broadcast address of its subnet: choose another one")
		}
		candidate, err := netlink.LinkByIndex(a.LinkIndex)
		if err == nil && onLAN(candidate.Attrs()) && (link == nil || !running(link)) {
			link = candidate
		}
	}
	if link == nil {
		return nil, false, ErrNoSubnet
	}
	return link, slices.ContainsFunc(list, func(a netlink.Addr) bool { return isFloating(a, addr) && a.LinkIndex == link.Attrs().Index }), nil
}

func reserved(addr netip.Addr, mask net.IPMask) bool {
	all := ^binary.BigEndian.Uint32(mask)
	host := binary.BigEndian.Uint32(addr.AsSlice()) & all
	return host == 0 || host == all
}

func onLAN(link *netlink.LinkAttrs) bool {
	dockerBridge := strings.HasPrefix(link.Name, "docker") || strings.HasPrefix(link.Name, "br-") && len(link.Name) == unix.IFNAMSIZ-1
	ethernet := len(link.HardwareAddr) == macBytes && link.RawFlags&(unix.IFF_NOARP|unix.IFF_LOOPBACK) == 0
	return ethernet && !dockerBridge && !strings.HasPrefix(link.Name, "shoal")
}

func running(link netlink.Link) bool { return link.Attrs().RawFlags&unix.IFF_LOWER_UP != 0 }
