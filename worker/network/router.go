package network

import (
	"net/netip"
	"slices"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// routersOf returns the addresses of the tasks that are meant to run, and may forward the packets of others.
func routersOf(tasks []assignment.Task) map[netip.Addr]bool {
	addrs := map[netip.Addr]bool{}
	for _, t := range tasks {
		if t.Desired != taskstate.Running || !t.Spec.MayRoute() {
			continue
		}
		for _, a := range taskAddrs(t) {
			addrs[a] = true
		}
	}
	return addrs
}

func taskAddrs(t assignment.Task) (addrs []netip.Addr) {
	for _, on := range t.Networks {
		for _, a := range on.Addrs {
			addrs = append(addrs, a.Addr())
		}
	}
	return addrs
}

// noteRouters remembers the routers among the first tasks, which are those from before this daemon started.
func (n *Network) noteRouters(tasks []assignment.Task) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.earlierRouters == nil {
		n.earlierRouters = routersOf(tasks)
	}
}

// forgetRouter is called before a task gets a new container.
func (n *Network) forgetRouter(t assignment.Task) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range taskAddrs(t) {
		delete(n.earlierRouters, a)
	}
}

func (n *Network) isEarlierRouter(addrs []netip.Addr) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(addrs, func(a netip.Addr) bool { return n.earlierRouters[a] })
}
