package explain

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/netpolicy"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// connectionEnd is a service, or an address outside the cluster's networks.
type connectionEnd struct {
	name    string
	service *state.Service
	peer    netpolicy.Peer
	addr    netip.Addr // for a service, that of one of its tasks
}

// connection collects the explanation of one connection.
type connection struct {
	api.Why
	view     *state.View
	from, to connectionEnd
	port     netpolicy.Port // that the destination listens on
}

// Connection explains whether source may connect to destination, which is NAME:PORT[/PROTOCOL].
func Connection(v *state.View, source, destination string) (api.Why, error) {
	name, portText, splitErr := net.SplitHostPort(destination)
	port, portErr := netpolicy.ParsePort(portText)
	if splitErr != nil || portErr != nil || name == "" || port.First != port.Last {
		return api.Why{}, apierr.Invalid("invalid to: %q: use SERVICE:PORT or ADDRESS:PORT, such as shop_db:5432 or dns:53/udp", destination)
	}
	from, fromErr := findEnd(v, source)
	to, toErr := findEnd(v, name)
	if err := cmp.Or(fromErr, toErr); err != nil {
		return api.Why{}, err
	}
	if from.service == nil && to.service == nil {
		return api.Why{}, apierr.Invalid("invalid to: both ends are addresses: name a service as the source or the destination")
	}
	c := &connection{view: v, from: from, to: to, port: port}
	c.Kind, c.Name, c.State = "connection", fmt.Sprintf("from %s to %s on %s", from.name, to.name, port), "allowed"
	switch {
	case from.service == nil:
		c.throughPublishedPort()
	case to.service != nil:
		c.throughNetwork()
	default:
		c.throughNode()
	}
	c.check(c.from, c.to, "x-allow-egress", query.Deref(query.Deref(c.from.service).NetworkPolicy).Egress)
	c.check(c.to, c.from, "x-allow", query.Deref(query.Deref(c.to.service).NetworkPolicy).Ingress)
	return c.Why, nil
}

func findEnd(v *state.View, ref string) (connectionEnd, error) {
	if addr, err := netip.ParseAddr(ref); err == nil {
		return connectionEnd{name: ref, addr: addr}, nil
	}
	s, err := query.FindService(v, cmp.Or(serviceOfDomain(v, ref), ref))
	if err != nil {
		return connectionEnd{}, err
	}
	s = cmp.Or(v.PolicyOwner(s.ID), s)
	return connectionEnd{name: s.Spec.Name, service: s, peer: v.Whole().Service(s.ID).Peer()}, nil // policies select labels that viewers do not see
}

// serviceOfDomain returns the ID of the service behind NAME.STACK[.svc.cluster.local], or "".
func serviceOfDomain(v *state.View, domain string) (id string) {
	name, stack, qualified := strings.Cut(strings.TrimSuffix(domain, ".svc.cluster.local"), ".")
	if !qualified {
		return ""
	}
	for s := range v.ServicesOfStack(stack) {
		if slices.ContainsFunc(s.Endpoints, func(e api.Endpoint) bool { return e.Name == name && e.ExternalName == "" }) {
			return s.ID
		}
		if s.Spec.Name == stack+"_"+name {
			id = s.ID
		}
	}
	return id
}

// deny records an obstacle. The first one is the cause.
func (c *connection) deny(cause, fix string) {
	if c.Cause != "" {
		c.Evidence = append(c.Evidence, cause)
		return
	}
	c.State, c.Cause, c.Fix, c.Fixes = "denied", cause, fix, []string{fix}
}

func (c *connection) forwardTo(target uint16) {
	if target != c.port.First {
		c.Evidence = append(c.Evidence, fmt.Sprintf("port %d is forwarded to port %d of the tasks", c.port.First, target))
		c.port.First, c.port.Last = target, target
	}
}

func (c *connection) throughPublishedPort() {
	ports := slices.Clone(c.to.service.Endpoint.Ports)
	for _, p := range c.view.RunOf(c.to.service).BoundPorts() {
		ports = append(ports, p.Config())
	}
	for _, p := range ports {
		if c.usesPort(p) {
			c.forwardTo(uint16(p.TargetPort)) //nolint:gosec // validated
			return
		}
	}
	if !c.to.service.OnHostNetwork() {
		c.deny(fmt.Sprintf("service %s does not publish port %s", c.to.name, c.port), `name a port that "shoal service ls" shows for it`)
	}
}

// throughNode finds the service behind a published port of a node. Neither end then sees the other as a service.
func (c *connection) throughNode() {
	isNode := func(n *state.Node) bool { return n.Status.Addr == c.to.addr.String() }
	if !slices.ContainsFunc(slices.Collect(c.view.Nodes()), isNode) {
		return
	}
	for s := range c.view.ServicesPublished() {
		if slices.ContainsFunc(s.Endpoint.Ports, c.usesPort) {
			c.Evidence = append(c.Evidence, fmt.Sprintf("service %s publishes this port, and sees the address of a node", s.Spec.Name))
			c.from.peer, c.from.addr = netpolicy.Peer{}, c.to.addr
			c.to.name, c.to.service = s.Spec.Name, s
			c.throughPublishedPort()
			return
		}
	}
	c.Evidence = append(c.Evidence, "whatever listens on this port of the node was not checked")
}

func (c *connection) usesPort(p swarm.PortConfig) bool {
	return p.PublishedPort == uint32(c.port.First) && string(p.Protocol) == c.port.Protocol
}

func (c *connection) throughNetwork() {
	if c.to.service.OnHostNetwork() {
		c.Evidence = append(c.Evidence, "service "+c.to.name+" is on the host network, where the firewall of each node applies")
		c.to.peer = netpolicy.Peer{}
		for t := range c.view.TasksOfService(c.to.service.ID) {
			addr, _ := netip.ParseAddr(query.Deref(c.view.Node(t.NodeID)).Status.Addr) // a pending task has none
			c.to.addr = cmp.Or(c.to.addr, addr)
		}
		return
	}
	shared := c.sharedNetwork()
	if shared == "" {
		fix := "attach both services to one overlay network"
		if stack := c.to.peer.Stack; stack != "" && stack != c.from.peer.Stack {
			fix = fmt.Sprintf("add x-connect: [%s] to the compose file of %s, or upgrade its release with --connect %[1]s", stack, c.from.name)
		}
		c.deny("the services share no overlay network", fix)
	}
	c.from.addr, c.to.addr = c.addressOn(shared, c.from.service), c.addressOn(shared, c.to.service)
	target := c.port.First
	for _, e := range c.to.service.Endpoints {
		for _, p := range e.Ports {
			if p.Translated() && !e.Headless && p.Port == c.port.First && string(p.WithDefaults().Protocol) == c.port.Protocol {
				target = p.TargetPort
			}
		}
	}
	c.forwardTo(target)
}

func (c *connection) sharedNetwork() (id string) {
	for _, a := range c.from.service.Spec.TaskTemplate.Networks {
		for _, b := range c.to.service.Spec.TaskTemplate.Networks {
			if a.Target == b.Target && !state.Predefined(a.Target) && !query.Deref(c.view.Network(a.Target)).NodeLocal {
				return a.Target
			}
		}
	}
	return ""
}

// addressOn returns the address of a task on a network, or else that of the network's gateway.
func (c *connection) addressOn(networkID string, s *state.Service) netip.Addr {
	for t := range c.view.TasksOfService(s.ID) {
		for _, n := range t.Networks {
			if n.NetworkID == networkID && len(n.Addrs) > 0 && !t.Status.State.Terminal() {
				return n.Addrs[0].Addr()
			}
		}
	}
	if pools := query.Deref(c.view.Network(networkID)).Pools; len(pools) > 0 {
		return pools[0].Gateway
	}
	return netip.Addr{}
}

// check applies the rules that own has under a compose key to the other end.
func (c *connection) check(own, other connectionEnd, key string, rules netpolicy.Rules) {
	direction := map[string]string{"x-allow": "ingress", "x-allow-egress": "egress"}[key]
	switch {
	case own.service == nil:
		return
	case !rules.Restricted:
		c.Evidence = append(c.Evidence, fmt.Sprintf("service %s does not restrict %s", own.name, direction))
		return
	}
	for i, r := range rules.Allow {
		if r.CoversPort(c.port) && (r.CoversAddress(other.addr) || r.Selects(own.peer.Stack, other.peer)) {
			name := cmp.Or(r.Name, fmt.Sprint(direction, " rule ", i+1))
			c.Evidence = append(c.Evidence, fmt.Sprintf("%s of service %s allows it: %s", name, own.name, r))
			return
		}
	}
	peer := "service: " + other.name
	if other.peer.Service == "" {
		peer = fmt.Sprintf("subnet: %q", other.addr)
	}
	c.deny(fmt.Sprintf("no %s rule of service %s allows it", direction, own.name),
		fmt.Sprintf("add {%s, ports: [%s]} to %s of %s, or such a rule to its NetworkPolicy", peer, c.port, key, own.name))
}
