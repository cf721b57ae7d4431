package node

import (
	"net/netip"

	"shoal/internal/apierr"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

func resolveDataPath(requested string) (statedir.DataPath, error) {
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
	case !isLocal(netip.AddrPortFrom(addr, 0).String()):
		return statedir.DataPath{}, apierr.Invalid("data path address %s is not an address of this host; pass a local address or interface to --data-path-addr", addr)
	}
	return statedir.DataPath{Requested: requested, Addr: addr}, nil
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
	m.remember(func(r *statedir.Record) { r.DataPath = current })
	return true
}
