package overlay

import (
	"cmp"
	"net/netip"
	"slices"

	"shoal/api/netpolicy"
	"shoal/core/assignment"
	"shoal/overlay/filter"
)

// policyOwners maps the service of each task to the one whose policy and name apply to it. It keeps
// the entries of previous for removed services, whose tasks take a while to stop, and
// takes them from k.FormerOwners after a restart. Without any policy it is nil.
func policyOwners(k assignment.Known, previous map[string]*assignment.Service) map[string]*assignment.Service {
	restricted := len(k.FormerOwners) > 0
	for _, s := range k.Services {
		restricted = restricted || s.Policy != nil
	}
	for _, s := range previous {
		restricted = restricted || s.Policy != nil
	}
	if !restricted {
		return nil
	}
	owners := make(map[string]*assignment.Service, len(k.Services))
	for _, e := range k.Endpoints {
		id := e.ServiceID
		if owners[id] != nil {
			continue
		}
		if owner, ok := k.Services[cmp.Or(k.Services[id].PolicyOwner, id)]; ok {
			owners[id] = new(owner)
		} else if previous[id] != nil {
			owners[id] = previous[id]
		} else if former, ok := k.FormerOwners[id]; ok {
			owners[id] = new(former)
		}
	}
	return owners
}

// policyPeer is a task on one network.
type policyPeer struct {
	netpolicy.Peer
	addrs []netip.Addr
}

// policies adds the policies of the local tasks, for each of their addresses.
func (p *planner) policies(endpoints []assignment.Endpoint) {
	var local []*assignment.Endpoint
	peers := map[string][]policyPeer{} // by network
	for i := range endpoints {
		e := &endpoints[i]
		s := p.owners[e.ServiceID]
		if s == nil {
			continue
		}
		for _, on := range e.Networks {
			peer := netpolicy.Peer{Service: s.Name, Stack: s.Stack, Labels: s.Labels}
			peers[on.NetworkID] = append(peers[on.NetworkID], policyPeer{peer, on.Addrs})
			if s.Policy != nil {
				p.confine(on.NetworkID)
			}
		}
		if e.NodeID == p.nodeID && s.Policy != nil {
			local = append(local, e)
		}
	}
	w, seen := &p.w.filter, map[netip.Addr]bool{}
	for _, e := range local {
		s := p.owners[e.ServiceID]
		w.GuardMesh = w.GuardMesh || len(s.Ports) > 0
		for _, on := range e.Networks {
			w.PolicyBridges = append(w.PolicyBridges, Bridge(p.known.Networks[on.NetworkID].VNI))
			p.restrict(s, on.Addrs, peers[on.NetworkID], seen)
		}
		first := len(w.Policies)
		p.restrict(s, e.Mesh, nil, seen) // tasks are masqueraded on their way to a published port
		for i := first; i < len(w.Policies); i++ {
			if policy := &w.Policies[i]; !policy.Egress {
				policy.Rules = slices.Concat(policy.Rules, p.fromCluster(s.Policy.Ingress.Allow, policy.Addr), p.fromProxies(s, policy.Addr))
			}
		}
	}
}

func (p *planner) restrict(s *assignment.Service, addrs []netip.Addr, peers []policyPeer, seen map[netip.Addr]bool) {
	add := func(addr netip.Addr, egress bool, rules netpolicy.Rules) {
		if rules.Restricted {
			policy := filter.Policy{Addr: addr, Egress: egress, Rules: resolveRules(rules.Allow, s.Stack, peers, addr.Is4())}
			p.w.filter.Policies = append(p.w.filter.Policies, policy)
		}
	}
	for _, addr := range addrs {
		if !seen[addr] {
			seen[addr] = true
			add(addr, false, s.Policy.Ingress)
			add(addr, true, s.Policy.Egress)
		}
	}
}

// fromCluster returns further rules for a mesh address, for each subnet that includes all nodes. Depending on
// the path, nodes and their tasks reach a published port from the node's address, the mesh, or their own address.
func (p *planner) fromCluster(rules []netpolicy.Rule, addr netip.Addr) (extra []filter.PolicyRule) {
	for _, r := range rules {
		if !r.Subnet.IsValid() || r.Subnet.Addr().Is4() != addr.Is4() {
			continue
		}
		covered := true
		for _, node := range p.known.Peers {
			covered = covered && r.CoversAddress(cmp.Or(node.AdvertiseAddr, node.Addr))
		}
		mesh := p.wholeMesh(netip.PrefixFrom(addr, addr.BitLen()))
		if covered && mesh.IsValid() {
			local := slices.DeleteFunc(slices.Clone(p.w.filter.Local), func(a netip.Addr) bool { return a.Is4() != addr.Is4() }) // includes addr
			extra = append(extra, filter.PolicyRule{Subnet: mesh, Ports: r.Ports}, filter.PolicyRule{Tasks: distinct(local), Ports: r.Ports})
		}
	}
	return extra
}

// fromProxies admits the proxies to the ports of routes. A port that is also published is left
// to the policy, because other tasks reach it from the same addresses.
func (p *planner) fromProxies(s *assignment.Service, addr netip.Addr) []filter.PolicyRule {
	numbers := slices.Clone(s.AuthPorts)
	for _, r := range s.Routes {
		numbers = append(numbers, r.Port, s.FormerPort(r))
	}
	var ports []netpolicy.Port
	for _, number := range numbers {
		port := netpolicy.Port{Protocol: "tcp", First: number, Last: number}
		published := slices.ContainsFunc(s.Ports, func(o assignment.Port) bool { return o.Target == number })
		if number != 0 && !published && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	if len(ports) == 0 || !addr.Is4() {
		return nil
	}
	return []filter.PolicyRule{{Subnet: p.known.Config.Pool, Ports: ports}}
}

// resolveRules replaces services with their addresses in one family, and drops the rules that then match nothing.
func resolveRules(rules []netpolicy.Rule, stack string, peers []policyPeer, ipv4 bool) (resolved []filter.PolicyRule) {
	for _, r := range rules {
		var tasks []netip.Addr
		for i := range peers {
			if r.Selects(stack, peers[i].Peer) {
				tasks = append(tasks, peers[i].addrs...)
			}
		}
		tasks = slices.DeleteFunc(tasks, func(a netip.Addr) bool { return a.Is4() != ipv4 })
		if r.SelectsServices() && len(tasks) == 0 || r.Subnet.IsValid() && r.Subnet.Addr().Is4() != ipv4 {
			continue
		}
		resolved = append(resolved, filter.PolicyRule{Tasks: distinct(tasks), Subnet: r.Subnet, Except: r.Except, Ports: r.Ports})
	}
	return resolved
}
