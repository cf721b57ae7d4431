package plan

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"shoal/internal/net/nodeaddr"
)

// Reach reports whether one host can connect to another at an address.
type Reach func(from, to Host, addr netip.Addr) bool

// Placement is a host's part in the cluster.
type Placement struct {
	Host
	Manager bool
	// Addr is where all other hosts reach it. It is invalid for a worker without inbound ports.
	Addr netip.Addr
}

// Roles says which of the new hosts become managers.
type Roles struct {
	// Managers is the number that a new cluster must have, or 0 to choose it by the number of hosts.
	Managers int
	// Adding means that the cluster exists. Its new nodes get Role. Without one, a cluster that grows to three
	// hosts gets three managers, and any other keeps their number odd.
	Adding bool
	Role   string
}

// Candidates returns the addresses at which others might reach the host, the best first: its private
// addresses, the one that ssh dials, and then the rest.
func (h Host) Candidates() []netip.Addr {
	switch {
	case h.Member != nil && h.Member.Addr.IsValid():
		return []netip.Addr{h.Member.Addr}
	case h.Member != nil:
		return nil
	case h.Advertise.IsValid():
		return []netip.Addr{h.Advertise}
	}
	own := h.ownAddrs()
	private := slices.DeleteFunc(slices.Clone(own), func(addr netip.Addr) bool { return !addr.IsPrivate() })
	all := appendNew(nil, slices.Concat(private, h.dialed(), own)...)
	return slices.DeleteFunc(all, func(addr netip.Addr) bool { return !addr.IsGlobalUnicast() })
}

// dialed omits the address of a router that forwards only the SSH port.
func (h Host) dialed() []netip.Addr {
	if h.SSH.Forwarded {
		return nil
	}
	return h.SSH.Dialed
}

// DialedDirectly returns the addresses at which the user's computer reaches the host without a jump host.
func (h Host) DialedDirectly() []netip.Addr {
	if h.SSH.Proxied {
		return nil
	}
	return h.dialed()
}

func (h Host) ownAddrs() (own []netip.Addr) {
	if h.SSH.Local.IsValid() {
		own = append(own, h.SSH.Local)
	}
	for _, prefix := range h.Addrs {
		own = appendNew(own, prefix.Addr())
	}
	return own
}

// Guess predicts paths before they can be tested.
func Guess(from, to Host, addr netip.Addr) bool {
	if slices.Contains(from.ownAddrs(), addr) {
		return false
	}
	isOnLink := slices.ContainsFunc(from.Addrs, func(subnet netip.Prefix) bool { return subnet.Contains(addr) })
	if from.Member != nil && len(from.Addrs) == 0 { // it could not be inspected
		const usualSubnetBits = 24
		isOnLink = netip.PrefixFrom(from.Member.Addr, usualSubnetBits).Contains(addr)
	}
	isDialed := slices.Contains(to.DialedDirectly(), addr)
	return isOnLink || isDialed || !addr.IsPrivate() || addr == to.Advertise
}

// Place gives each host an address and a role. Members keep theirs, unless a worker is needed as the third manager.
func Place(hosts []Host, reach Reach, roles Roles) ([]Placement, error) {
	placed := address(hosts, reach, netip.Addr.Is4)
	if v6 := address(hosts, reach, netip.Addr.Is6); prefersIPv6(placed, v6) {
		placed = v6
	}
	var managers int
	var eligible, unreachable, workers []*Placement
	for i := range placed {
		switch p := &placed[i]; {
		case p.Manager:
			managers++
		case p.Member != nil && p.Addr.IsValid():
			workers = append(workers, p)
		case p.Member != nil:
		case p.Addr.IsValid():
			eligible = append(eligible, p)
		case p.Advertise.IsValid():
			return nil, fmt.Errorf("--advertise-addr cannot be used:\n%s", unreachableError(hosts, reach, p))
		default:
			unreachable = append(unreachable, p)
		}
	}
	if roles.Adding && roles.Role == "" && managers == 1 {
		for _, p := range completeThree(hosts, reach, eligible, workers) {
			p.Manager = true
		}
		return placed, nil
	}
	wanted, err := roles.newManagers(managers, len(eligible), len(eligible)+len(unreachable))
	if err != nil {
		return nil, err
	}
	if wanted > len(eligible) {
		return nil, fmt.Errorf("too few hosts can be managers, which all other hosts must reach:\n%s", unreachableError(hosts, reach, unreachable...))
	}
	for _, p := range eligible[:wanted] {
		p.Manager = true
	}
	return placed, nil
}

// completeThree returns the two hosts that join a single manager once there are three, or none. A cluster that already
// has so many hosts has one manager by choice.
func completeThree(hosts []Host, reach Reach, added, workers []*Placement) []*Placement {
	const missing = 2
	if len(workers) >= missing {
		return nil
	}
	candidates := slices.Clone(added)
	for _, p := range workers {
		if p.Member.Ready && len(blockedFrom(hosts, reach, p.Host, p.Addr)) == 0 {
			candidates = append(candidates, p)
		}
	}
	if len(candidates) < missing {
		return nil
	}
	return candidates[:missing]
}

// address gives each host its first candidate of one IP family that all other hosts reach.
func address(hosts []Host, reach Reach, inFamily func(netip.Addr) bool) []Placement {
	placed := make([]Placement, len(hosts))
	for i, h := range hosts {
		placed[i].Host = h
		if h.Member != nil {
			placed[i].Manager = h.Member.Manager
			placed[i].Addr = h.Member.Addr
			continue
		}
		candidates := h.Candidates()
		if len(hosts) == 1 { // hosts that are added later most likely come the way that ssh does
			slices.SortStableFunc(candidates, func(a, b netip.Addr) int { return cmp.Compare(h.loneRank(a), h.loneRank(b)) })
		}
		for _, addr := range candidates {
			if inFamily(addr) && len(blockedFrom(hosts, reach, h, addr)) == 0 {
				placed[i].Addr = addr
				break
			}
		}
	}
	return placed
}

func (h Host) loneRank(addr netip.Addr) int {
	switch {
	case slices.Contains(h.dialed(), addr):
		return 0
	case !addr.IsPrivate():
		return 1
	}
	return 2
}

// prefersIPv6 follows the managers of an existing cluster. A new one takes the family that gives more hosts an address.
func prefersIPv6(v4, v6 []Placement) bool {
	lead := 0
	for i := range v4 {
		if v4[i].Manager {
			return v4[i].Addr.Is6()
		}
		if v6[i].Addr.IsValid() {
			lead++
		}
		if v4[i].Addr.IsValid() {
			lead--
		}
	}
	return lead > 0
}

func blockedFrom(hosts []Host, reach Reach, to Host, addr netip.Addr) (names []string) {
	for _, from := range hosts {
		if from.Name != to.Name && !reach(from, to, addr) {
			names = append(names, from.Name)
		}
	}
	return names
}

// Unreachable says which hosts do not reach each address of a host.
func Unreachable(hosts []Host, reach Reach, to Host) string {
	var paths []string
	for _, addr := range to.Candidates() {
		if from := blockedFrom(hosts, reach, to, addr); len(from) > 0 {
			paths = append(paths, fmt.Sprintf("at %s from %s", addr, strings.Join(from, ", ")))
		}
	}
	if len(paths) == 0 {
		return "has no address in the cluster's IP family"
	}
	if to.ClusterPortRule != "" {
		paths = append(paths, to.ClusterPortRule)
	}
	return fmt.Sprintf("port %d/tcp is unreachable %s", nodeaddr.Cluster, strings.Join(paths, "; "))
}

func unreachableError(hosts []Host, reach Reach, unreachable ...*Placement) string {
	var text strings.Builder
	for _, p := range unreachable {
		fmt.Fprintf(&text, "  %s: %s\n", p.Name, Unreachable(hosts, reach, p.Host))
	}
	return text.String() + "Open the port in the host's and the provider's firewall, or name another address with --advertise-addr HOST=IP."
}

// newManagers returns how many of the added hosts become managers. Only eligible ones can.
func (r Roles) newManagers(existing, eligible, added int) (int, error) {
	switch {
	case added == 0 || r.Role == "worker":
		return 0, nil
	case r.Role == "manager" && existing+added == 2:
		return 0, errors.New("two managers fail when either does: add two hosts as managers at once, or add this one as a worker")
	case r.Role == "manager":
		return added, nil
	case r.Adding:
		return min(eligible, 1-existing%2), nil
	case r.Managers > existing+added:
		return 0, fmt.Errorf("--managers %d needs as many hosts that are not workers yet, but there are %d", r.Managers, existing+added)
	case r.Managers > 0:
		return max(0, r.Managers-existing), nil
	}
	return max(0, managersFor(existing+eligible)-existing), nil
}

// managersFor returns the number of managers for a cluster in which so many hosts could be one.
func managersFor(eligible int) int {
	switch {
	case eligible >= 7:
		return 5
	case eligible >= 3:
		return 3
	}
	return 1
}

// IsPromoted reports whether the host is a worker that becomes a manager.
func (p Placement) IsPromoted() bool { return p.Manager && p.Member != nil && !p.Member.Manager }

// IsTranslated reports whether the host's address belongs to a router with 1:1 NAT.
func (p Placement) IsTranslated() bool {
	return p.Member == nil && p.Addr.IsValid() && !slices.Contains(p.ownAddrs(), p.Addr)
}

// Role describes the placement, as in "manager at 192.0.2.1".
func (p Placement) Role() string {
	role := "worker"
	if p.Manager {
		role = "manager"
	}
	switch {
	case !p.Addr.IsValid():
		return role + " without inbound ports"
	case p.IsTranslated():
		return fmt.Sprintf("%s at %s (1:1 NAT)", role, p.Addr)
	}
	return fmt.Sprintf("%s at %s", role, p.Addr)
}
