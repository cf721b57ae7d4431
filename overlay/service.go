package overlay

import (
	"net/netip"
	"slices"

	"shoal/core/assignment"
	"shoal/overlay/filter"
)

// ready reports whether an endpoint can get new connections or requests.
func ready(e *assignment.Endpoint) bool { return e.Serving || e.Candidate }

// backendsOf returns the endpoints that get new connections, with the candidates last.
// A group without a share is left out, which moves its UDP flows too.
func (p *planner) backendsOf(s assignment.Service) []*assignment.Endpoint {
	switch candidates := p.candidates[s.ID]; {
	case s.CanaryWeight <= 0 || len(candidates) == 0:
		return p.backends[s.ID]
	case s.CanaryWeight >= 100:
		return candidates
	default:
		return slices.Concat(p.backends[s.ID], candidates)
	}
}

// nearest narrows backends to the nearest ones that have an address for the purpose. Candidates keep their share.
func (p *planner) nearest(s assignment.Service, backends []*assignment.Endpoint, hasAddr func(*assignment.Endpoint) bool) []*assignment.Endpoint {
	if s.Traffic == "" && len(p.known.LostPeers) == 0 {
		return backends
	}
	var serving, candidates []*assignment.Endpoint
	for _, e := range backends {
		switch {
		case !hasAddr(e) || !p.known.Allows(p.nodeID, e):
		case e.Candidate:
			candidates = append(candidates, e)
		default:
			serving = append(serving, e)
		}
	}
	distance := func(e *assignment.Endpoint) assignment.Distance { return p.known.Distance(p.nodeID, e) }
	nearest := slices.Concat(assignment.Nearest(serving, distance), assignment.Nearest(candidates, distance))
	// A group whose tasks are all lost leaves its share to the other one.
	return assignment.Nearest(nearest, func(e *assignment.Endpoint) assignment.Distance { return max(distance(e), assignment.DistanceAny) })
}

// noteCandidate adds n backends to c if their endpoint is a candidate.
func (p *planner) noteCandidate(c *filter.Canary, e *assignment.Endpoint, n int) {
	if e.Candidate {
		c.Backends += n
		c.Weight = uint32(p.known.Services[e.ServiceID].CanaryWeight) //nolint:gosec // a percentage
	}
}

// service answers at a service's addresses and published ports.
func (p *planner) service(s assignment.Service) {
	backends := p.backendsOf(s)
	demand, ports, affinity := p.demand(s), portMaps(s), hasAffinity(s)
	for _, at := range s.Networks {
		n, here := p.here[at.NetworkID]
		if !here {
			continue
		}
		for _, vip := range at.VIPs {
			if !p.usable(vip) || !n.carries(vip) {
				continue
			}
			p.addr(n.bridge, vip)
			p.routeLocal(n.bridge, vip)
			v := filter.VIP{Addr: vip, Bridge: n.bridge, Ports: ports, Demand: demand, Affinity: affinity}
			v.Backends = make([]netip.Addr, 0, len(backends))
			hasAddr := func(e *assignment.Endpoint) bool { return len(appendAddrs(nil, e, at.NetworkID, vip)) > 0 }
			for _, e := range p.nearest(s, backends, hasAddr) {
				before := len(v.Backends)
				v.Backends = appendAddrs(v.Backends, e, at.NetworkID, vip)
				p.noteCandidate(&v.Canary, e, len(v.Backends)-before)
			}
			p.w.filter.VIPs = append(p.w.filter.VIPs, v)
		}
	}
	onMesh := func(e *assignment.Endpoint) bool { return len(e.Mesh) > 0 }
	p.published(s.Ports, p.nearest(s, backends, onMesh), demand, affinity)
}

// appendAddrs adds the addresses of e on a network that are of like's family.
func appendAddrs(addrs []netip.Addr, e *assignment.Endpoint, networkID string, like netip.Addr) []netip.Addr {
	for i := range e.Networks {
		if e.Networks[i].NetworkID != networkID {
			continue
		}
		for _, a := range e.Networks[i].Addrs {
			if a.Is4() == like.Is4() {
				addrs = append(addrs, a)
			}
		}
	}
	return addrs
}
