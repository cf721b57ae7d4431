package allocator

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// Endpoint returns the endpoint that belongs to the spec of s: its ports, and
// an address on each network if it has any. Of the endpoint that s has, it
// keeps what the spec still asks for. An error says what is taken, by whom, or
// what is used up.
func Endpoint(v *state.View, s *state.Service) (swarm.Endpoint, error) {
	next := *s
	if err := Assign(v, &next, v.RunOf(s), nil); err != nil {
		return swarm.Endpoint{}, err
	}
	return next.Endpoint, nil
}

// Assign sets the endpoint and the static addresses of s, a copy, for its spec and
// run. No new virtual IP is one of avoid.
func Assign(v *state.View, s *state.Service, run *runspec.Spec, avoid []netip.Addr) error {
	g := newGiver(v)
	for _, a := range avoid {
		g.reserved[a] = true
	}
	return g.assign(s, run)
}

func (g *giver) assign(s *state.Service, run *runspec.Spec) (err error) {
	if s.StaticAddrs, err = g.reserve(s, run.StaticAddresses()); err != nil {
		return apierr.At("Run.Addresses", err)
	}
	s.Endpoint, err = g.endpoint(s, run.BoundPorts())
	return err
}

func (g *giver) endpoint(s *state.Service, bound []runspec.Port) (e swarm.Endpoint, err error) {
	spec := swarm.EndpointSpec{Mode: swarm.ResolutionModeVIP}
	if s.Spec.EndpointSpec != nil {
		spec = *s.Spec.EndpointSpec
	}
	ports := slices.Clone(spec.Ports)
	for _, p := range bound { // so that no service gets their numbers on the routing mesh
		if c := p.Config(); !slices.Contains(ports, c) {
			ports = append(ports, c)
		}
	}
	if len(ports) == 0 && len(state.OverlaysOf(&s.Spec)) == 0 {
		return swarm.Endpoint{}, nil // as in Docker Swarm
	}
	e.Spec = spec
	if e.Ports, err = g.published(s, ports); err != nil {
		return swarm.Endpoint{}, err
	}
	if spec.Mode != swarm.ResolutionModeDNSRR {
		if e.VirtualIPs, err = g.virtualIPs(s); err != nil {
			return swarm.Endpoint{}, apierr.At("TaskTemplate.Networks", err)
		}
	}
	g.claim(s, e)
	return e, nil
}

// claim notes what was given, for those that come later.
func (g *giver) claim(s *state.Service, e swarm.Endpoint) {
	for _, p := range e.Ports {
		if p.PublishedPort != 0 {
			key := state.PortKey(p.Protocol, p.PublishedPort)
			g.ports[key] = append(g.ports[key], owner{s, p.PublishMode})
		}
	}
}

// virtualIPs are those of s: on ingress if it publishes ports, then on its
// networks in the order of the spec.
func (g *giver) virtualIPs(s *state.Service) (vips []swarm.EndpointVirtualIP, err error) {
	if state.Publishes(&s.Spec) {
		n := g.view.Ingress()
		if n == nil {
			return nil, noIngress()
		}
		// Nobody needs this address, clients only expect to see one: that there
		// are none left must not limit how many services publish ports.
		vips, _ = g.onNetwork(s, n)
	}
	for _, id := range state.OverlaysOf(&s.Spec) {
		n := g.view.Network(id)
		if n == nil {
			err = noNetwork(id)
			break
		}
		here, full := g.onNetwork(s, n)
		vips = append(vips, here...)
		if full != nil {
			err = g.exhausted(n, full)
			break
		}
	}
	if err != nil {
		for _, vip := range vips {
			g.takeBack([]netip.Prefix{netip.MustParsePrefix(vip.Addr)})
		}
		return nil, err
	}
	return vips, nil
}

func noIngress() error {
	return errdefs.ErrFailedPrecondition.WithMessage(
		"service needs ingress network, but no ingress network is present: create one with 'shoal network create --ingress ingress', or publish with mode=host")
}

func noNetwork(id string) error {
	return errdefs.ErrFailedPrecondition.WithMessage(fmt.Sprintf(
		"network %s not found: it has been removed; update the service to detach it", id))
}

// onNetwork gives s an address of each family of a network, those that it has
// before others. full is the family that has none left.
func (g *giver) onNetwork(s *state.Service, n *state.Network) (vips []swarm.EndpointVirtualIP, full []space) {
	if n.NodeLocal {
		return nil, nil
	}
	for _, family := range families(n) {
		a, ok := held(s, n.ID, family)
		if !ok {
			a, ok = g.address(family, 0, allCandidates)
		}
		if !ok {
			return vips, family
		}
		vips = append(vips, swarm.EndpointVirtualIP{NetworkID: n.ID, Addr: a.String()})
	}
	return vips, nil
}

// held is the address of a family that s has already.
func held(s *state.Service, networkID string, family []space) (netip.Prefix, bool) {
	for _, vip := range s.Endpoint.VirtualIPs {
		if vip.NetworkID != networkID {
			continue
		}
		a, err := netip.ParsePrefix(vip.Addr)
		for _, space := range family {
			if err == nil && space.has(a.Addr()) && !slices.Contains(s.StaticAddrs, a.Addr()) {
				return a, true
			}
		}
	}
	return netip.Prefix{}, false
}
