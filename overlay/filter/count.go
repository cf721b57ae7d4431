package filter

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// counterPrefix makes the name of a counter a valid identifier for nft.
const counterPrefix = "new-"

func count(name string) []expr.Any {
	return []expr.Any{&expr.Objref{Type: unix.NFT_OBJECT_COUNTER, Name: counterPrefix + name}}
}

// addCounters creates named counters. Unlike those in rules, they keep their
// values when backends change, and do not disturb the audit.
func (b *batch) addCounters(names []string) {
	for _, name := range names {
		b.conn.AddObj(&nftables.CounterObj{Table: b.table, Name: counterPrefix + name})
	}
}

func (b *batch) removeCounters(names []string) {
	for _, name := range names {
		b.conn.DeleteObject(&nftables.CounterObj{Table: b.table, Name: counterPrefix + name})
	}
}

// without returns the names in a that are not in the sorted list b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool {
		_, found := slices.BinarySearch(b, name)
		return found
	})
}

// ReadCounters returns the number of new connections for each of Want.Counters.
func ReadCounters() (map[string]uint64, error) {
	messages, err := ask(unix.NFT_MSG_GETOBJ, unix.NFT_MSG_NEWOBJ, unix.NLM_F_DUMP, nl.NewRtAttr(unix.NFTA_OBJ_TABLE, nl.ZeroTerminated(TableName)))
	if err != nil {
		return nil, fmt.Errorf("nftables: list counters: %w", err)
	}
	counts := make(map[string]uint64, len(messages))
	for _, m := range messages {
		name, ours := strings.CutPrefix(attr(m, unix.NFTA_OBJ_NAME), counterPrefix)
		if packets := attrOf(attrBytes(m, unix.NFTA_OBJ_DATA), unix.NFTA_COUNTER_PACKETS); ours && len(packets) == 8 {
			counts[name] = binary.BigEndian.Uint64(packets)
		}
	}
	return counts, nil
}

// Connection is a TCP connection or UDP flow whose destination was translated.
type Connection struct {
	Protocol string         // tcp or udp
	Target   netip.AddrPort // what the client connected to
	Backend  netip.Addr
}

// OpenConnections calls visit for each translated connection that has not ended,
// including those that other programs have translated.
func OpenConnections(visit func(Connection)) error {
	const ctaStatusMask = 26 // kernels before 5.15 ignore this filter
	r := conntrackRequest(unix.AF_UNSPEC, nl.IPCTNL_MSG_CT_GET, unix.NLM_F_DUMP)
	r.AddData(nl.NewRtAttr(nl.CTA_STATUS, nl.BEUint32Attr(dstNAT)))
	r.AddData(nl.NewRtAttr(ctaStatusMask, nl.BEUint32Attr(dstNAT)))
	err := r.ExecuteIter(unix.NETLINK_NETFILTER, 0, func(entry []byte) bool {
		if c, open := openConnection(entry); open {
			visit(c)
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("list connections: %w", err)
	}
	return nil
}

const dstNAT = 1 << 5 // IPS_DST_NAT

func openConnection(entry []byte) (c Connection, open bool) {
	if over(entry) {
		return c, false
	}
	status, original := attrBytes(entry, nl.CTA_STATUS), attrBytes(entry, nl.CTA_TUPLE_ORIG)
	port := attrOf(attrOf(original, nl.CTA_TUPLE_PROTO), nl.CTA_PROTO_DST_PORT)
	if len(status) != 4 || binary.BigEndian.Uint32(status)&dstNAT == 0 || len(port) != 2 {
		return c, false
	}
	_, target, protocol := tupleOf(original)
	c.Target = netip.AddrPortFrom(target, binary.BigEndian.Uint16(port))
	c.Backend, _, _ = tupleOf(attrBytes(entry, nl.CTA_TUPLE_REPLY))
	switch protocol {
	case unix.IPPROTO_TCP:
		c.Protocol = "tcp"
	case unix.IPPROTO_UDP:
		c.Protocol = "udp"
	}
	return c, c.Protocol != ""
}
