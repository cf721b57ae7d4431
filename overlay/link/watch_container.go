package link

import (
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// containerLinks holds the indexes of the host's ends of containers' veth pairs, as far as events have named them.
type containerLinks map[int]bool

// isRoutine reports whether a message is one of the dozen that each start and stop of a container causes.
// None of them changes what an audit compares.
func (c containerLinks) isRoutine(kind uint16, data []byte) bool {
	switch kind {
	case unix.RTM_NEWLINK, unix.RTM_DELLINK:
		return c.record(kind, data)
	case unix.RTM_NEWNEIGH, unix.RTM_DELNEIGH:
		n, err := netlink.NeighDeserialize(data)
		return err == nil && n.Family == unix.AF_BRIDGE && c[n.LinkIndex]
	case unix.RTM_NEWADDR, unix.RTM_DELADDR:
		address := nl.DeserializeIfAddrmsg(data)
		return address.Family == unix.AF_INET6 && address.Scope == unix.RT_SCOPE_LINK
	case unix.RTM_NEWNETCONF:
		return listsAllSettings(data)
	case unix.RTM_DELNETCONF: // the link has its own message
		return true
	default:
		return false
	}
}

// record reports whether a link belongs to a container. Any other link matters, if only for the underlay's MTU.
func (c containerLinks) record(kind uint16, data []byte) bool {
	link, err := netlink.LinkDeserialize(nil, data)
	if err != nil {
		return false
	}
	index := link.Attrs().Index
	isContainer := strings.HasPrefix(link.Attrs().Name, "veth")
	// A bridge reports a removed port as a deleted link of its own family, and then deletes the port's entries.
	isDeleted := kind == unix.RTM_DELLINK && nl.DeserializeIfInfomsg(data).Family != unix.AF_BRIDGE
	if isContainer && !isDeleted {
		c[index] = true
	} else {
		delete(c, index)
	}
	return isContainer
}

// listsAllSettings is true for the settings of a new link. A change lists the link's index and one setting.
func listsAllSettings(data []byte) bool {
	const headerBytes = 4 // struct netconfmsg, aligned
	if len(data) < headerBytes {
		return false
	}
	attrs, err := nl.ParseRouteAttr(data[headerBytes:])
	return err == nil && len(attrs) > 2
}
