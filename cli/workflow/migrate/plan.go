package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
)

// Plan is what remains to be done. It leaves out objects that shoal already has.
type Plan struct {
	Nodes    []swarm.Node // of shoal, with their new specs
	Networks []network.CreateRequest
	Secrets  []swarm.Secret // of Swarm, without values
	Configs  []swarm.ConfigSpec
	Groups   []Group
	// Differences lists what will not be as it was on Swarm.
	Differences []string
}

// Empty reports whether there is nothing to do.
func (p *Plan) Empty() bool {
	return len(p.Nodes)+len(p.Networks)+len(p.Secrets)+len(p.Configs)+len(p.Groups) == 0
}

// planner compares two clusters. It is pure.
type planner struct {
	Plan
	from, to *Cluster
	problems []error
}

func (p *planner) differs(kind, name, format string, args ...any) {
	p.Differences = append(p.Differences, kind+" "+name+": "+fmt.Sprintf(format, args...))
}

func (p *planner) refuse(kind, name, format string, args ...any) {
	p.problems = append(p.problems, errors.New(kind+" "+name+": "+fmt.Sprintf(format, args...)))
}

// newPlan plans the move of the named stacks and services, or of everything.
func newPlan(from, to *Cluster, names []string) (*Plan, error) {
	groups, err := selectGroups(from.Services, names)
	if err != nil {
		return nil, err
	}
	p := &planner{from: from, to: to}
	p.nodes()
	used := map[resource]bool{}
	for _, services := range groups {
		var group Group
		for _, s := range services {
			if moved := p.service(s); moved != nil {
				group = append(group, moved)
				maps.Copy(used, resourcesOf(&s.Spec))
			}
		}
		if len(group) > 0 {
			p.Groups = append(p.Groups, group)
		}
	}
	wanted := func(kind, name string) bool { return len(names) == 0 || used[resource{kind, name}] }
	p.networks(wanted)
	p.secrets(wanted, used)
	for _, c := range from.Configs {
		if wanted(kindConfig, c.Spec.Name) && p.missing(kindConfig, c.Spec.Name, to.config(c.Spec.Name) != nil, used) {
			p.Configs = append(p.Configs, c.Spec)
		}
	}
	return &p.Plan, errors.Join(p.problems...)
}

// missing reports whether shoal lacks an object. It notes that services will use one that exists.
func (p *planner) missing(kind, name string, exists bool, used map[resource]bool) bool {
	if exists && used[resource{kind, name}] {
		p.differs(kind, name, "exists in shoal, and keeps the value that it has there")
	}
	return !exists
}

// nodes copies labels, and checks that both clusters have the same hosts.
func (p *planner) nodes() {
	begun := slices.ContainsFunc(p.from.Services, func(s swarm.Service) bool { return s.Spec.Labels[recordLabel] != "" })
	for _, n := range p.from.Nodes {
		name := n.Description.Hostname
		target := p.to.readyNode(name)
		switch {
		case !isReady(&n):
			p.differs("node", name, "is down, and is left out")
			continue
		case p.from.readyNode(name).ID != n.ID:
			p.refuse("node", name, "several nodes have this hostname: rename one")
			continue
		case target == nil:
			p.refuse("node", name, "is not a ready shoal node: run 'shoal join' there, or remove it from Swarm")
			continue
		case target.Spec.Role != n.Spec.Role:
			p.differs("node", name, "is a %s in Swarm and a %s in shoal, which affects node.role constraints and mounted sockets", n.Spec.Role, target.Spec.Role)
		}
		next := *target
		next.Spec.Labels = map[string]string{}
		maps.Copy(next.Spec.Labels, n.Spec.Labels)
		maps.Copy(next.Spec.Labels, target.Spec.Labels)
		if !begun && n.Spec.Availability != swarm.NodeAvailabilityActive {
			next.Spec.Availability = n.Spec.Availability
		}
		if len(next.Spec.Labels) != len(target.Spec.Labels) || next.Spec.Availability != target.Spec.Availability {
			p.Nodes = append(p.Nodes, next)
		}
	}
}

func (p *planner) secrets(wanted func(kind, name string) bool, used map[resource]bool) {
	for _, s := range p.from.Secrets {
		name := s.Spec.Name
		const unreadable = "its stored value cannot be read, because it has a driver or is a template: create it with 'shoal secret create'"
		switch {
		case !wanted(kindSecret, name) || !p.missing(kindSecret, name, p.to.secret(name) != nil, used):
		case s.Spec.Driver == nil && s.Spec.Templating == nil:
			p.Secrets = append(p.Secrets, s)
		case used[resource{kindSecret, name}]:
			p.refuse(kindSecret, name, unreadable)
		default:
			p.differs(kindSecret, name, unreadable)
		}
	}
}

func (p *planner) networks(wanted func(kind, name string) bool) {
	for _, n := range p.from.Networks {
		if n.Ingress || !wanted(kindNetwork, n.Name) || p.to.network(n.Name) != nil {
			continue
		}
		r := network.CreateRequest{
			Name:   n.Name,
			Driver: n.Driver, Scope: n.Scope, Internal: n.Internal, Attachable: n.Attachable, Options: maps.Clone(n.Options), Labels: n.Labels,
		}
		delete(r.Options, "com.docker.network.driver.overlay.vxlanid_list") // allocated by Swarm
		if n.EnableIPv6 {
			r.EnableIPv6 = new(true)
		}
		if n.ConfigFrom.Network != "" {
			r.ConfigFrom = &n.ConfigFrom
		} else if pools := p.from.requestedPools(n); len(pools) > 0 {
			r.IPAM = &network.IPAM{Config: pools}
		} else if n.Driver == "overlay" {
			p.differs(kindNetwork, n.Name, "gets a new subnet")
		}
		if n.Attachable {
			p.differs(kindNetwork, n.Name, "standalone containers stay on Swarm's network; recreate them through shoal's socket")
		}
		p.Networks = append(p.Networks, r)
	}
	// Fixed subnets go first, so that none is allocated to another network.
	automatic := func(r network.CreateRequest) int {
		if r.IPAM == nil {
			return 1
		}
		return 0
	}
	slices.SortFunc(p.Networks, func(a, b network.CreateRequest) int {
		return cmp.Or(cmp.Compare(automatic(a), automatic(b)), cmp.Compare(a.Name, b.Name))
	})
}

// requestedPools returns the subnets that a network was created with. A later deploy
// of the same compose file must find those, and not the ones that Swarm chose.
func (c *Cluster) requestedPools(n network.Summary) (pools []network.IPAMConfig) {
	requested, known := c.requestsSubnet(n.ID)
	for _, pool := range n.IPAM.Config {
		subnet, err := netip.ParsePrefix(pool.Subnet)
		if err != nil {
			continue
		}
		looksAllocated := subnet.Bits() == c.subnetSize && slices.ContainsFunc(c.pools, subnet.Overlaps)
		if known && !requested || !known && looksAllocated {
			continue
		}
		if pool.Gateway == subnet.Addr().Next().String() {
			pool.Gateway = ""
		}
		pools = append(pools, pool)
	}
	return pools
}

// requestsSubnet looks at the spec of a network, which Swarm reports only in tasks.
func (c *Cluster) requestsSubnet(id string) (requested, known bool) {
	for _, t := range c.Tasks {
		for _, a := range t.NetworksAttachments {
			if a.Network.ID == id {
				return a.Network.Spec.IPAMOptions != nil && len(a.Network.Spec.IPAMOptions.Configs) > 0, true
			}
		}
	}
	return false, false
}
