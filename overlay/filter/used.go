package filter

import (
	"net/netip"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// usedTime is how long a destination stays in its set. A packet only adds a missing one, which spares it a write.
const usedTime = 5 * time.Second

// used names the set of the destinations of VXLAN packets. The kernel fills it, so it is not among the shapes that are audited.
func (f family) used() string { return "used_" + f.addr.Name }

// noteUsed records where the VXLAN packets of this node go. It leaves out pings, which include the probes of those paths.
func (b *batch) noteUsed(w Want, output func(...[]expr.Any)) {
	const innerEtherType, innerProtocol = 28, 39 // offsets from the UDP header
	ipv4 := []byte{unix.ETH_P_IP >> 8, unix.ETH_P_IP & 0xff}
	icmp := []byte{unix.IPPROTO_ICMP}
	for _, f := range families() {
		b.set(nftables.Set{Name: f.used(), KeyType: f.addr, Dynamic: true, HasTimeout: true, Timeout: usedTime}, nil)
	}
	for _, port := range []int{w.Port, w.SealedPort} {
		isVXLAN := rule(proto(unix.IPPROTO_UDP), dport(uint16(port))) //nolint:gosec // a port
		output(isVXLAN, transportField(innerEtherType, ipv4, ipv4), transportField(innerProtocol, icmp, icmp), accept())
		for _, f := range families() {
			set := b.sets[f.used()]
			add := &expr.Dynset{SrcRegKey: reg, SetName: set.Name, SetID: set.ID, Operation: unix.NFT_DYNSET_OP_ADD}
			output(isFamily(f), isVXLAN, []expr.Any{daddr(f, reg), add})
		}
	}
}

// ReadUsed returns the addresses to which containers' traffic has been sent. Call it more often than every 5 s to see all.
func ReadUsed() (map[netip.Addr]bool, error) {
	used := map[netip.Addr]bool{}
	for _, f := range families() {
		elements, err := elementsIn(TableName, f.used())
		if err != nil {
			return nil, err
		}
		for _, element := range elements {
			key := attrOf(attrOf(element, unix.NFTA_SET_ELEM_KEY), unix.NFTA_DATA_VALUE)
			if addr, ok := netip.AddrFromSlice(key); ok {
				used[addr] = true
			}
		}
	}
	return used, nil
}
