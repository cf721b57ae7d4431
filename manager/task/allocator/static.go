package allocator

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// keyStatic is what tasks wait for whose static address is still in use.
const keyStatic = "static"

// reserve checks the static addresses that s asks for and returns them.
func (g *giver) reserve(s *state.Service, wanted []runspec.Address) (addrs []netip.Addr, err error) {
	for _, a := range wanted {
		if err := g.checkStatic(s, a); err != nil {
			return nil, errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf("static address %s on network %s: %v", a.IP, a.Network, err))
		}
		g.reserved[a.IP] = true
		addrs = append(addrs, a.IP)
	}
	return addrs, nil
}

func (g *giver) checkStatic(s *state.Service, a runspec.Address) error {
	n := g.view.NetworkByName(a.Network)
	if n == nil || !slices.Contains(state.OverlaysOf(&s.Spec), n.ID) {
		return errors.New("the service is not attached to a cluster network with this name; attach it, or remove the address")
	}
	if err := checkAssignable(n, a.IP); err != nil {
		return err
	}
	if slices.Contains(s.StaticAddrs, a.IP) {
		return nil
	}
	holder := g.holder(s.ID, a.IP, func(t *state.Task) bool {
		// The new task can wait for one that is going to stop.
		r := g.view.Revision(t.ServiceID, t.Revision)
		return t.ServiceID == s.ID || t.Desired >= taskstate.Shutdown || r == nil || g.view.Service(t.ServiceID) == nil ||
			slices.Contains(r.Run.StaticAddresses(), a)
	})
	if holder != "" {
		return fmt.Errorf("in use by %s; choose another address, or keep automatic addresses away from it with the network's ip_range (--ip-range)", holder)
	}
	return nil
}

// checkAssignable refuses an address that no container on n can have.
func checkAssignable(n *state.Network, a netip.Addr) error {
	if n.NodeLocal {
		return nil // only the engine knows the subnets
	}
	i := slices.IndexFunc(n.Pools, func(p state.Pool) bool { return p.Subnet.Addr().Is4() == a.Is4() })
	if i < 0 {
		return errors.New("the network has no IPv6 subnet; enable IPv6 on it, or remove the address")
	}
	switch p := n.Pools[i]; {
	case !p.Subnet.Contains(a):
		return fmt.Errorf("outside the subnet %s; choose an address in it, or create the network with another subnet", p.Subnet)
	case !spaceOf(p).isAssignable(a):
		return fmt.Errorf("reserved as the network, gateway, broadcast or an auxiliary address of %s; choose another address", p.Subnet)
	}
	return nil
}

// holder names what has an address, other than the service itself and the tasks
// to ignore. It returns "" if nothing does.
func (g *giver) holder(serviceID string, a netip.Addr, ignore func(*state.Task) bool) string {
	if o := g.view.ServiceOfAddr(a); o != nil && !slices.Contains(o.StaticAddrs, a) && o.ID != serviceID {
		return "the virtual IP of service " + o.Spec.Name
	} else if o != nil && o.ID != serviceID {
		return "service " + o.Spec.Name
	}
	if at := g.view.AttachmentOfAddr(a); at != nil {
		return "container " + at.Name
	}
	for t := range g.view.TasksOfAddr(a) {
		if !ignore(t) {
			return "task " + t.ID
		}
	}
	if g.addrs[a] {
		return "a new task or service"
	}
	return ""
}

// staticLack says which static address of t is still in use, or returns "". As
// with every replacement, t does not wait for a task on a node that is down.
func (g *giver) staticLack(t *state.Task, wanted []runspec.Address) string {
	for _, a := range wanted {
		holder := g.holder(t.ServiceID, a.IP, func(o *state.Task) bool {
			n := g.view.Node(o.NodeID)
			isReplaced := o.Desired >= taskstate.Shutdown || o.ServiceID == t.ServiceID && o.Slot == t.Slot
			return o.NodeID != "" && isReplaced && (n == nil || n.Status.State == swarm.NodeStateDown)
		})
		if other := g.static[a.IP]; other != "" && other != t.ID {
			holder = "task " + other
		}
		if holder != "" {
			return fmt.Sprintf("static address %s is still in use by %s", a.IP, holder)
		}
	}
	return ""
}

// staticOn returns the wanted addresses on n, with the length of their subnets.
func staticOn(n *state.Network, wanted []runspec.Address) (addrs []netip.Prefix) {
	for _, a := range wanted {
		i := slices.IndexFunc(n.Pools, func(p state.Pool) bool { return p.Subnet.Contains(a.IP) })
		switch {
		case a.Network != n.Spec.Name:
		case n.NodeLocal:
			addrs = append(addrs, netip.PrefixFrom(a.IP, a.IP.BitLen()))
		case i >= 0:
			addrs = append(addrs, netip.PrefixFrom(a.IP, n.Pools[i].Subnet.Bits()))
		}
	}
	return addrs
}
