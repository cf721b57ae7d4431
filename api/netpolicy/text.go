package netpolicy

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Port is a range of ports.
type Port struct {
	Protocol    string // tcp, udp or sctp
	First, Last uint16
}

// Valid reports whether p has a known protocol and at least one port.
func (p Port) Valid() bool {
	return slices.Contains([]string{"tcp", "udp", "sctp"}, p.Protocol) && p.First > 0 && p.First <= p.Last
}

// ParsePort reads PORT[-LAST][/PROTOCOL].
func ParsePort(text string) (Port, error) {
	numbers, protocol, _ := strings.Cut(strings.TrimSpace(text), "/")
	low, high, isRange := strings.Cut(numbers, "-")
	if !isRange {
		high = low
	}
	first, firstErr := strconv.ParseUint(low, 10, 16)
	last, lastErr := strconv.ParseUint(high, 10, 16)
	p := Port{cmp.Or(strings.ToLower(protocol), "tcp"), uint16(first), uint16(last)}
	if firstErr != nil || lastErr != nil || !p.Valid() {
		return Port{}, errors.New("must be a port or a range from 1 to 65535, such as 5432, 53/udp or 8000-8010")
	}
	return p, nil
}

func (p Port) String() string {
	if p.First == p.Last {
		return fmt.Sprintf("%d/%s", p.First, p.Protocol)
	}
	return fmt.Sprintf("%d-%d/%s", p.First, p.Last, p.Protocol)
}

// ParseSubnet reads a CIDR or a single address.
func ParseSubnet(text string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	subnet, err := netip.ParsePrefix(text)
	if err != nil {
		return subnet, errors.New("must be an address or a subnet, such as 192.0.2.0/24")
	}
	return subnet.Masked(), nil
}

// String returns the rule in the syntax of "--allow", without its name.
func (r Rule) String() string {
	all := slices.Concat(options("service", r.Service), options("stack", r.Stack), options("label", r.Labels...),
		options("subnet", r.Subnet), options("except", r.Except...), options("port", r.Ports...))
	return cmp.Or(strings.Join(all, ","), "all")
}

func options[T comparable](key string, values ...T) (list []string) {
	for _, value := range values {
		if value != *new(T) {
			list = append(list, fmt.Sprintf("%s=%v", key, value))
		}
	}
	return list
}
