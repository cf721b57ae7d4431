package link

import (
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// When systemd-networkd starts or reconfigures any link, it deletes all rules and
// all routes without a link that it did not create, unless their protocol is
// "kernel". Rules and blackhole routes therefore have that protocol, and are
// recognized by their numbers. Feature levels 1 and 2 gave them Protocol.

// The ranges, inclusive, that a Rule must stay within.
const (
	firstPriority, lastPriority = 8990, 32800
	firstTarget, lastTarget     = 8998, 26000 // of Table and Goto
)

func protocolOf(legacy bool) uint8 {
	if legacy {
		return Protocol
	}
	return unix.RTPROT_KERNEL
}

func ownsRule(r netlink.Rule) bool {
	target := max(r.Table, r.Goto)
	return r.Protocol == Protocol || r.Protocol == unix.RTPROT_KERNEL &&
		r.Priority >= firstPriority && r.Priority <= lastPriority && target >= firstTarget && target <= lastTarget
}

// OwnsRoute reports whether a route is one that Links manages.
func OwnsRoute(r netlink.Route) bool {
	return r.Protocol == Protocol || r.Protocol == unix.RTPROT_KERNEL && r.Type == unix.RTN_BLACKHOLE && r.Priority == lastResort
}

// phase orders changes: removals come before additions, except that a legacy rule
// stays until its replacement is in effect.
func (c change) phase() int {
	rule, _ := c.what.(Rule)
	switch {
	case rule.legacy:
		return 2
	case c.add:
		return 1
	}
	return 0
}
