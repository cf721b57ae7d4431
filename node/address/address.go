// Package address resolves and checks the addresses of a node.
package address

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"shoal/internal/apierr"
	"shoal/node/statedir"
	"shoal/overlay/floating"
	"shoal/overlay/link"
	"shoal/raftstore/state"
)

const defaultPort = 2377

// Set is where a node listens and where others reach it.
type Set struct {
	Listen    string // host:port, the host may be 0.0.0.0
	Advertise string // host:port
	Asked     statedir.Asked
	DataPath  statedir.DataPath
	// IsDefault means that the user has chosen no address to advertise or to listen on.
	IsDefault bool
	// BehindNAT means that no interface has Advertise.
	BehindNAT bool
}

// Resolve reads the addresses of an init or join request as Swarm
// does: an IP or an interface's name, with or without a port. By default
// it advertises the address from which the host reaches one of managers.
func Resolve(listen, advertise string, managers ...string) (Set, error) {
	host, port, err := splitAddress(listen, "0.0.0.0", defaultPort)
	if err != nil {
		return Set{}, apierr.Invalid("invalid ListenAddr %q: %v", listen, err)
	}
	listenIP, err := lookupIP(host)
	if err != nil {
		return Set{}, apierr.Invalid("invalid ListenAddr %q: %v", listen, err)
	}
	a := Set{Listen: net.JoinHostPort(listenIP.String(), port)}
	if advertise == "" {
		a.IsDefault = listenIP.IsUnspecified()
		ip, err := defaultAdvertise(listenIP, managers...)
		if err != nil {
			return Set{}, err
		}
		a.Advertise = net.JoinHostPort(ip.String(), port)
		return a, nil
	}
	const rule = "advertise address must be a non-zero IP address or network interface (with optional port number)"
	listenPort, _ := strconv.Atoi(port)
	host, port, err = splitAddress(advertise, "", listenPort)
	if err != nil {
		return Set{}, apierr.Invalid("%s: got %q", rule, advertise)
	}
	ip, err := lookupIP(host)
	if err != nil {
		return Set{}, apierr.Invalid("%s: %v", rule, err)
	}
	if ip.IsUnspecified() || ip.IsMulticast() {
		return Set{}, apierr.Invalid("%s: got %q", rule, advertise)
	}
	a.Advertise = net.JoinHostPort(ip.String(), port)
	return a, nil
}

// splitAddress cuts HOST[:PORT] and fills in what is missing.
func splitAddress(s, host string, port int) (string, string, error) {
	if s == "" {
		return host, strconv.Itoa(port), nil
	}
	if _, err := netip.ParseAddr(s); err == nil || !strings.Contains(s, ":") {
		return s, strconv.Itoa(port), nil
	}
	h, p, err := net.SplitHostPort(s)
	if err != nil {
		return "", "", err
	}
	n, err := strconv.ParseUint(p, 10, 16)
	if err != nil || n == 0 {
		return "", "", fmt.Errorf("port %q is not a number from 1 to 65535", p)
	}
	if h == "" {
		h = host
	}
	if h == "" {
		return "", "", errors.New("missing host")
	}
	return h, p, nil
}

// lookupIP reads an IP address, or finds the one of an interface.
func lookupIP(host string) (netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		if floating.Held(ip) {
			return netip.Addr{}, fmt.Errorf("%s is the floating address, which moves between nodes: use this host's own address", ip)
		}
		return ip.Unmap(), nil
	}
	iface, err := net.InterfaceByName(host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("%q is neither an IP address nor a network interface: no such interface", host)
	}
	ips, err := usableIPs(*iface)
	if err != nil {
		return netip.Addr{}, err
	}
	switch len(ips) {
	case 0:
		return netip.Addr{}, fmt.Errorf("interface %s has no usable IP addresses", host)
	case 1:
		return ips[0], nil
	}
	return netip.Addr{}, fmt.Errorf("interface %s has more than one IP address (%s and %s)", host, ips[0], ips[1])
}

// usableIPs are the addresses of an interface that others can reach: IPv4
// first, and IPv6 only where there is no IPv4.
func usableIPs(iface net.Interface) ([]netip.Addr, error) {
	addrs, err := iface.Addrs()
	if err != nil {
		return nil, fmt.Errorf("addresses of interface %s: %w", iface.Name, err)
	}
	var v4, v6 []netip.Addr
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if err != nil || !prefix.Addr().IsGlobalUnicast() && !prefix.Addr().IsLoopback() || floating.Held(prefix.Addr()) {
			continue
		}
		if ip := prefix.Addr().Unmap(); ip.Is4() {
			v4 = append(v4, ip)
		} else {
			v6 = append(v6, ip)
		}
	}
	if len(v4) > 0 {
		return v4, nil
	}
	return v6, nil
}

// defaultAdvertise chooses the address to advertise when the user gave none:
// that of the listener, else the one that leads to a manager, else the machine's only one.
func defaultAdvertise(listen netip.Addr, managers ...string) (netip.Addr, error) {
	if !listen.IsUnspecified() {
		return listen, nil
	}
	if source, ok := sourceToward(managers); ok {
		return source, nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("list network interfaces: %w", err)
	}
	var found netip.Addr
	var foundOn string
	for _, iface := range interfaces {
		if iface.Flags&net.FlagUp == 0 || iface.Flags&net.FlagLoopback != 0 || link.IsForContainers(iface.Name) {
			continue
		}
		ips, err := usableIPs(iface)
		if err != nil {
			return netip.Addr{}, err
		}
		for _, ip := range ips {
			if found.IsValid() {
				return netip.Addr{}, apierr.Invalid("could not choose an IP address to advertise since this system has multiple addresses on different interfaces (%s on %s and %s on %s): specify one with --advertise-addr", found, foundOn, ip, iface.Name)
			}
			found, foundOn = ip, iface.Name
		}
	}
	if !found.IsValid() {
		return netip.Addr{}, apierr.Invalid("could not find the system's IP address: specify one with --advertise-addr")
	}
	return found, nil
}

// IsLocal reports whether this machine has the address of addr.
func IsLocal(addr string) bool {
	at, err := netip.ParseAddrPort(addr)
	if err != nil || at.Addr().IsLoopback() {
		return err == nil
	}
	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().Unmap() == at.Addr().Unmap()
	})
}

// ResolveDataPath reads --data-path-addr, which may be empty.
func ResolveDataPath(requested string) (statedir.DataPath, error) {
	if requested == "" {
		return statedir.DataPath{}, nil
	}
	const rule = "data path address must be a non-zero IP address or network interface (without a port number)" // as Swarm
	addr, err := lookupIP(requested)
	switch {
	case err != nil:
		return statedir.DataPath{}, apierr.Invalid("%s: %v", rule, err)
	case !state.ValidDataPathAddr(addr):
		return statedir.DataPath{}, apierr.Invalid("%s: %s is not a routable unicast address", rule, addr)
	case !IsLocal(netip.AddrPortFrom(addr, 0).String()):
		return statedir.DataPath{}, apierr.Invalid("data path address %s is not an address of this host; pass a local address or interface to --data-path-addr", addr)
	}
	return statedir.DataPath{Requested: requested, Addr: addr}, nil
}

// Remote completes the HOST[:PORT] of a manager.
func Remote(addr string) (string, error) {
	host, port, err := splitAddress(addr, "", defaultPort)
	return net.JoinHostPort(host, port), err
}

// TryListen finds out before anything is written that a port is taken.
func (a Set) TryListen(gossipPort int) error {
	if err := tryPort("tcp", a.Listen, "choose another port with --listen-addr; beside a Docker Swarm, use --listen-addr 0.0.0.0:2378 --gossip-port 7948"); err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(a.Listen)
	gossip := net.JoinHostPort(host, strconv.Itoa(gossipPort))
	const wayOut = "stop that process, or set the same --gossip-port on every node's daemon"
	return errors.Join(tryPort("tcp", gossip, wayOut), tryPort("udp", gossip, wayOut))
}

func tryPort(network, addr, wayOut string) error {
	var l io.Closer
	var err error
	if network == "udp" {
		l, err = net.ListenPacket(network, addr)
	} else {
		l, err = net.Listen(network, addr)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return apierr.Precondition("listen address %s/%s is in use by another process: %s", addr, network, wayOut)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return apierr.Precondition("listen address %s is not an address of this host: pass one of its own, or 0.0.0.0, to --listen-addr, "+
			"which overrides the daemon's setting", addr)
	case err != nil:
		return apierr.Precondition("listen address %s/%s: %v", addr, network, err)
	}
	return l.Close()
}
