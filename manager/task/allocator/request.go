package allocator

import (
	"net/netip"
	"slices"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// StopsBefore reports whether old has stopped by the time that its replacement next starts.
type StopsBefore func(v *state.View, old, next *state.Task) bool

// PlanRequest assigns a task its addresses on a network whose pools only its node knows. An address is free if no
// task on any node has it, so the ranges of nodes may be equal, overlapping or separate. It is idempotent.
func PlanRequest(v *state.View, r assignment.AddressRequest, stopsBefore StopsBefore) ([]netip.Prefix, []state.Change, error) {
	t, n := v.Task(r.TaskID), v.Network(r.NetworkID)
	isActive := t != nil && t.NodeID == r.NodeID && !t.Status.State.Terminal()
	if !isActive || n == nil || n.Spec.ConfigFrom == nil {
		return nil, nil, apierr.Precondition("task %s does not need an address on this node", r.TaskID)
	}
	i := slices.IndexFunc(t.Networks, func(on state.TaskNetwork) bool { return on.NetworkID == n.ID })
	if i < 0 {
		return nil, nil, apierr.Precondition("task %s is not on network %s", t.ID, n.Spec.Name)
	}
	pools, err := reportedPools(r.Pools)
	if err != nil {
		return nil, nil, err
	}
	c := chooser{view: v, task: t, network: n, inUse: r.InUse, stopsBefore: stopsBefore}
	addrs, err := c.complete(t.Networks[i].Addrs, familiesOf(pools))
	if err != nil || slices.Equal(addrs, t.Networks[i].Addrs) {
		return addrs, nil, err
	}
	next := *t
	next.Networks = slices.Clone(t.Networks)
	next.Networks[i].Addrs = addrs
	return addrs, []state.Change{state.Put(&next)}, nil
}

func reportedPools(reported []assignment.AddressPool) (pools []state.Pool, err error) {
	for _, p := range reported {
		hasValidRange := !p.Range.IsValid() || p.Subnet.Contains(p.Range.Addr()) && p.Range.Bits() >= p.Subnet.Bits()
		if !p.Subnet.IsValid() || !hasValidRange {
			return nil, apierr.Invalid("invalid pool: subnet %s, range %s", p.Subnet, p.Range)
		}
		pools = append(pools, withGateway(state.Pool(p)))
	}
	return pools, nil
}

// chooser finds the addresses for one request.
type chooser struct {
	view        *state.View
	task        *state.Task
	network     *state.Network
	inUse       map[string][]netip.Addr // see assignment.AddressRequest
	stopsBefore StopsBefore
}

// complete returns have with an address of each family that it lacks, IPv4 first.
func (c chooser) complete(have []netip.Prefix, families [][]space) ([]netip.Prefix, error) {
	addrs := slices.Clone(have)
	for _, family := range families {
		if hasFamily(addrs, family) {
			continue
		}
		a, ok := c.choose(family)
		if !ok {
			return nil, apierr.Precondition("network %s has no free %s address on this node: its range is in use by tasks on this or other nodes; "+
				"create the config-only network %s with a larger or separate --ip-range, or update with the order stop-first",
				c.network.Spec.Name, familyName(family[0].first), c.network.Spec.ConfigFrom.Network)
		}
		addrs = append(addrs, a)
	}
	slices.SortFunc(addrs, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	return addrs, nil
}

// choose prefers the address of the task's predecessor, and then the lowest, as an engine would.
func (c chooser) choose(family []space) (netip.Prefix, bool) {
	// A range of one address on each node lets a replica keep its address wherever it runs. Like a static
	// address, that one has full length, and moves away from a node that is down.
	isStatic := usableOf(family) == 1 && c.task.Slot != 0
	previous := c.previousAddrs()
	start := localStart(c.view, c.network, c.hasUnknownAddrs)
	for _, s := range family {
		bits := s.pool.Subnet.Bits()
		if isStatic {
			bits = s.first.BitLen()
		}
		isFree := func(a netip.Addr) bool { return s.has(a) && s.isAssignable(a) && c.isFree(a, isStatic) }
		if i := slices.IndexFunc(previous, isFree); i >= 0 {
			return netip.PrefixFrom(previous[i], bits), true
		}
		for i := range s.size {
			if a := s.at((start + i) & (s.size - 1)); isFree(a) {
				return netip.PrefixFrom(a, bits), true
			}
		}
	}
	return netip.Prefix{}, false
}

// hasUnknownAddrs reports whether a task without addresses in the state has them from the engine of another node.
func (c chooser) hasUnknownAddrs(t *state.Task) bool {
	return t.NodeID != c.task.NodeID && t.Status.State >= taskstate.Ready && !c.givesWay(t, false)
}

// previousAddrs returns the addresses of the other tasks in the slot.
func (c chooser) previousAddrs() (addrs []netip.Addr) {
	for t := range c.view.TasksOfSlot(c.task.ServiceID, c.task.Slot) {
		if !c.sharesSlot(t) || t.Status.State.Terminal() {
			continue
		}
		addrs = append(addrs, c.inUse[t.Status.ContainerID]...)
		addrs = append(addrs, localAddrs(t)...)
	}
	return addrs
}

func (c chooser) sharesSlot(t *state.Task) bool {
	return t.ServiceID == c.task.ServiceID && t.Slot == c.task.Slot && (t.Slot != 0 || t.NodeID == c.task.NodeID)
}

func (c chooser) isFree(a netip.Addr, isStatic bool) bool {
	if s := c.view.ServiceOfAddr(a); s != nil && slices.Contains(s.StaticAddrs, a) {
		return false
	}
	for t := range c.view.TasksOfAddr(a) {
		isOnLAN := slices.Contains(localAddrs(t), a) // an overlay may have the same subnet
		if isOnLAN && !c.givesWay(t, isStatic) {
			return false
		}
	}
	for t := range c.view.TasksOfNode(c.task.NodeID) {
		if slices.Contains(c.inUse[t.Status.ContainerID], a) {
			return c.givesWay(t, isStatic)
		}
	}
	for _, addrs := range c.inUse {
		if slices.Contains(addrs, a) {
			return false
		}
	}
	return true
}

// givesWay reports whether the task may have the address of old.
func (c chooser) givesWay(old *state.Task, isStatic bool) bool {
	switch {
	case !c.sharesSlot(old):
		return false
	case old.Desired >= taskstate.Shutdown && old.Status.State < taskstate.Starting:
		return true
	case !c.view.Node(old.NodeID).InContact():
		return isStatic && c.view.NodeGone(old.NodeID)
	}
	return c.stopsBefore(c.view, old, c.task)
}

// localAddrs returns the addresses of a task on node-local networks.
func localAddrs(t *state.Task) (addrs []netip.Addr) {
	for _, on := range t.Networks {
		if !on.NodeLocal {
			continue
		}
		for _, a := range on.Addrs {
			addrs = append(addrs, a.Addr())
		}
	}
	return addrs
}
