// Package netpolicy defines which connections the tasks of a service accept and open.
// Nodes enforce these rules, and managers evaluate them for "shoal why".
package netpolicy

import (
	"net/netip"
	"slices"
	"strings"
)

// Policy restricts new connections. Replies, DNS queries and a task's connections to itself always pass.
type Policy struct {
	Ingress Rules `json:",omitzero"`
	Egress  Rules `json:",omitzero"`
}

// Restricts reports whether p, which may be nil, has any effect.
func (p *Policy) Restricts() bool { return p != nil && (p.Ingress.Restricted || p.Egress.Restricted) }

// Rules apply to one direction.
type Rules struct {
	// Restricted drops every connection that no rule allows.
	Restricted bool   `json:",omitempty"`
	Allow      []Rule `json:",omitempty"`
}

// Values of Rule.Stack.
const (
	OwnStack = "self"
	AnyStack = "*" // also services without a stack
)

// StackKey is the key in Rule.Labels that stands for the stack of a service, whatever its labels are.
const StackKey = "com.docker.stack.namespace"

// Rule allows connections with peers that match all of its fields. It selects either
// services or a subnet, or else everyone.
type Rule struct {
	Name    string `json:",omitempty"` // for explanations
	Service string `json:",omitempty"`
	Stack   string `json:",omitempty"`
	// Labels are conditions on container labels: KEY, !KEY, KEY=A|B or KEY!=A|B.
	Labels []string       `json:",omitempty"`
	Subnet netip.Prefix   `json:",omitzero"`
	Except []netip.Prefix `json:",omitempty"`
	// Ports are those that the destination listens on. The default is all ports and protocols.
	Ports []Port `json:",omitempty"`
}

// Peer is a service as rules see it.
type Peer struct {
	Service, Stack string
	Labels         map[string]string
}

// SelectsServices reports whether the rule applies only to tasks on a shared network.
func (r *Rule) SelectsServices() bool { return r.Service != "" || r.Stack != "" || len(r.Labels) > 0 }

// Selects reports whether a rule of a service in ownStack selects a peer.
func (r *Rule) Selects(ownStack string, peer Peer) bool {
	stack := r.Stack
	if stack == OwnStack {
		stack = ownStack
	}
	switch {
	case peer.Service == "", !r.SelectsServices():
		return false
	case r.Service != "" && !strings.EqualFold(r.Service, peer.Service):
		return false
	case r.Stack != "" && r.Stack != AnyStack && (stack == "" || stack != peer.Stack):
		return false
	}
	return !slices.ContainsFunc(r.Labels, func(condition string) bool { return !peer.meets(condition) })
}

func (p Peer) meets(condition string) bool {
	subject, values, compares := strings.Cut(condition, "=")
	key := strings.Trim(subject, "!")
	value, found := p.Labels[key]
	if key == StackKey {
		value, found = p.Stack, p.Stack != ""
	}
	if compares {
		found = found && slices.Contains(strings.Split(values, "|"), value)
	}
	negated := key != subject
	return found != negated
}

// CoversAddress reports whether the rule applies to an address, whoever has it.
func (r *Rule) CoversAddress(addr netip.Addr) bool {
	if !r.Subnet.IsValid() {
		return !r.SelectsServices()
	}
	return r.Subnet.Contains(addr) && !slices.ContainsFunc(r.Except, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// CoversPort reports whether the rule applies to all of a port range.
func (r *Rule) CoversPort(port Port) bool {
	covers := func(p Port) bool { return p.Protocol == port.Protocol && p.First <= port.First && port.Last <= p.Last }
	return len(r.Ports) == 0 || slices.ContainsFunc(r.Ports, covers)
}

// SelectableValue reports whether conditions can see a label with this value, which is the case if
// Kubernetes allows it. Others are annotations, and are not sent to the nodes of peers.
func SelectableValue(value string) bool {
	const maxLength = 63
	return len(value) <= maxLength && strings.Trim(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") == ""
}
