package node

import (
	"net/netip"

	"shoal/raftstore/state"
)

// dataPath is the node's --data-path-addr. With the zero value, container
// traffic uses the advertised address.
type dataPath struct {
	Requested string     `json:"requested"` // an IP address or an interface name
	Addr      netip.Addr `json:"addr"`      // what Requested last resolved to
}

func resolveDataPath(requested string) (dataPath, error) {
	if requested == "" {
		return dataPath{}, nil
	}
	const rule = "data path address must be a non-zero IP address or network interface (without a port number)" // as Swarm
	addr, err := lookupIP(requested)
	switch {
	case err != nil:
		return dataPath{}, invalid("%s: %v", rule, err)
	case !state.ValidDataPathAddr(addr):
		return dataPath{}, invalid("%s: %s is not a routable unicast address", rule, addr)
	case !isLocal(netip.AddrPortFrom(addr, 0).String()):
		return dataPath{}, invalid("data path address %s is not an address of this host; pass a local address or interface to --data-path-addr", addr)
	}
	return dataPath{Requested: requested, Addr: addr}, nil
}

// refreshDataPath follows the address of the data path interface. While the
// interface has no address, the last one stays in use.
func (m *member) refreshDataPath() (changed bool) {
	previous := m.record.Load().DataPath
	current, err := resolveDataPath(previous.Requested)
	if err != nil || current == previous {
		return false
	}
	m.log.Warn("data path address changed", "interface", current.Requested, "address", current.Addr, "previous", previous.Addr)
	m.remember(func(r *record) { r.DataPath = current })
	return true
}
