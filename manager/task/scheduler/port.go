package scheduler

import (
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// boundPort is a host port on one address, or on all if addr is zero.
type boundPort struct {
	hostPort
	addr netip.Addr
}

func (p boundPort) conflicts(o boundPort) bool {
	return p.hostPort == o.hostPort && (p.addr == o.addr || !p.addr.IsValid() || !o.addr.IsValid())
}

// portTaken reports whether a task on the node has a port that conflicts with p.
func (n *nodeInfo) portTaken(p boundPort) bool {
	if !p.addr.IsValid() {
		return n.ports[p.hostPort] > 0
	}
	return n.bound[p]+n.bound[boundPort{hostPort: p.hostPort}] > 0
}

// publish adds the ports that tasks of a revision take on their node.
func (d *demand) publish(v *state.View, r *state.Revision) {
	if e := r.Spec.EndpointSpec; e != nil {
		for _, p := range e.Ports {
			if p.PublishMode == swarm.PortConfigPublishModeHost && p.PublishedPort != 0 {
				d.hostPorts = append(d.hostPorts, boundPort{hostPort: hostPortOf(p)})
			}
		}
	}
	checked := map[netip.Addr]bool{}
	for _, p := range r.Run.BoundPorts() {
		if p.PublishedPort != 0 {
			d.hostPorts = append(d.hostPorts, boundPort{hostPortOf(p.Config()), p.HostIP})
		}
		if !checked[p.HostIP] && !p.HostIP.IsLoopback() && isNodeAddr(v, p.HostIP) {
			d.nodeAddrs = append(d.nodeAddrs, p.HostIP)
		}
		checked[p.HostIP] = true
	}
}

func isNodeAddr(v *state.View, a netip.Addr) bool {
	for n := range v.Nodes() {
		if hasAddr(n, a) {
			return true
		}
	}
	return false
}

// hasAddr knows only the addresses that a node uses for the cluster.
func hasAddr(n *state.Node, a netip.Addr) bool {
	advertised, _ := netip.ParseAddrPort(n.Addr) // a hostname matches no address
	return advertised.Addr().Unmap() == a || n.DataPathAddr == a
}

func (n *nodeInfo) missingAddr(d *demand) string {
	if i := slices.IndexFunc(d.nodeAddrs, func(a netip.Addr) bool { return !hasAddr(n.node, a) }); i >= 0 {
		return d.nodeAddrs[i].String()
	}
	return ""
}

// refuseAddress keeps a port that is bound to the address of a node on that node.
func refuseAddress(n *nodeInfo, d *demand, _ string) string {
	if a := n.missingAddr(d); a != "" {
		return "published address " + a + " is missing"
	}
	return ""
}

func fixAddress(a *adviser, n *nodeInfo) []fault {
	return []fault{{{Kind: ChangeAddress, Value: n.missingAddr(a.demand)}}}
}
