package source

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
)

const (
	// portPrefix starts the name of the host end of each veth pair of the engine.
	portPrefix = "veth"
	// aliasPrefix starts the alias of a port on an overlay.
	aliasPrefix = "shoal "
	// routerSuffix ends the alias of a port that is not confined.
	routerSuffix = " router"
)

// Alias returns the alias that assigns addresses to the host end of a container's interface. The container cannot
// change it, and it outlasts a restart of the daemon.
func Alias(mac net.HardwareAddr, addrs []netip.Addr) string {
	fields := []string{mac.String()}
	for _, a := range addrs {
		fields = append(fields, a.String())
	}
	return aliasPrefix + strings.Join(fields, " ")
}

// NextAlias returns the alias that replaces old. A router keeps working if a release without this filter has
// started it, and so has left its port without an alias.
func NextAlias(old, alias string, isEarlierRouter bool) string {
	isInherited := old == "" && isEarlierRouter
	if isInherited || strings.HasSuffix(old, routerSuffix) {
		return alias + routerSuffix
	}
	return alias
}

// port is the host end of a container's interface on an overlay.
type port struct {
	namespace int // the host's ID for the container's network namespace
	mac       net.HardwareAddr
	addrs     []netip.Addr
	isRouter  bool
}

// portOf reports false for a link that has no alias from Alias.
func portOf(link *netlink.LinkAttrs) (port, bool) {
	text, isOurs := strings.CutPrefix(link.Alias, aliasPrefix)
	if !isOurs || !strings.HasPrefix(link.Name, portPrefix) {
		return port{}, false
	}
	macText, addrsText, _ := strings.Cut(text, " ")
	mac, err := net.ParseMAC(macText)
	if err != nil || len(mac) != macBytes {
		return port{}, false
	}
	p := port{namespace: link.NetNsID, mac: mac, isRouter: strings.HasSuffix(text, routerSuffix)}
	for field := range strings.FieldsSeq(addrsText) {
		if a, err := netip.ParseAddr(field); err == nil {
			p.addrs = append(p.addrs, a)
		}
	}
	return p, true
}

func (p port) isIn(subnets []netip.Prefix) bool {
	return slices.ContainsFunc(subnets, func(s netip.Prefix) bool { return slices.ContainsFunc(p.addrs, s.Contains) })
}
