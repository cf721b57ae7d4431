package confine

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/netpolicy"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// A clone's networks are internal. A task with a route has a further interface, which a network policy closes.

// outbound is the only network of a clone that is not internal. Its services are on it once it has been opened.
func (r *Rules) outbound() string { return r.clone.Stack + "_clone-outbound" }

// networks returns the declared networks, and those that stand in for the external ones of the services.
func (r *Rules) networks(declared []network.CreateRequest, services []stackspec.Service) (networks []network.CreateRequest) {
	add := func(from network.CreateRequest) {
		name := r.name(from.Name)
		n := network.CreateRequest{
			Name: name, Driver: "overlay", Scope: "swarm", Internal: name != r.outbound(),
			Attachable: from.Attachable, EnableIPv6: from.EnableIPv6, Labels: r.labels(from.Labels),
		}
		if value, isSet := from.Options[allocator.OptionEncrypted]; isSet {
			n.Options = map[string]string{allocator.OptionEncrypted: value}
		}
		if !slices.ContainsFunc(networks, func(other network.CreateRequest) bool { return other.Name == n.Name }) {
			networks = append(networks, n)
		}
	}
	for _, n := range declared {
		add(n)
	}
	for _, s := range services {
		for _, attachment := range s.TaskTemplate.Networks {
			if attachment.Target != "none" && r.view.NetworkByName(attachment.Target) == nil {
				add(network.CreateRequest{Name: attachment.Target})
			}
		}
	}
	return networks
}

// Join puts the task of a drill in the place that its service would have in the clone, unless they would share no network.
func (r *Rules) Join(s *stackspec.Service, parent *state.Service) {
	networks := slices.DeleteFunc(r.attachments(new(query.StackService(r.view, parent))), func(a swarm.NetworkAttachmentConfig) bool {
		return r.view.NetworkByName(a.Target) == nil
	})
	if len(networks) == 0 {
		return
	}
	s.Name = r.name(parent.Spec.Name)
	s.TaskTemplate.Networks = networks
	s.NetworkPolicy = &netpolicy.Policy{Egress: r.egress(netpolicy.Rules{})}
	r.label(s)
	r.confineContainers(s)
}

// disconnect leaves a service only the way to its own stack.
func (r *Rules) disconnect(s *stackspec.Service) {
	endpoint := query.Deref(s.EndpointSpec)
	if len(endpoint.Ports)+len(s.Run.Ports) > 0 || s.Run.PublishAllPorts {
		r.note(s.Name, "it publishes no ports")
		s.EndpointSpec = &swarm.EndpointSpec{Mode: endpoint.Mode}
	}
	if len(s.Run.Addresses) > 0 {
		r.note(s.Name, "it has no static address")
	}
	s.Run.Ports = nil
	s.Run.PublishAllPorts = false
	s.Run.Addresses = nil
	if networks := s.TaskTemplate.Networks; len(networks) > 0 && networks[0].Target == "none" {
		return
	}
	s.TaskTemplate.Networks = r.attachments(s)
	policy := query.Deref(s.NetworkPolicy)
	policy.Ingress.Allow = r.ownRules(policy.Ingress.Allow)
	policy.Egress = r.egress(policy.Egress)
	s.NetworkPolicy = nil
	if policy.Restricts() {
		s.NetworkPolicy = &policy
	}
}

func (r *Rules) attachments(s *stackspec.Service) (list []swarm.NetworkAttachmentConfig) {
	add := func(name string, aliases []string) {
		if !slices.ContainsFunc(list, func(other swarm.NetworkAttachmentConfig) bool { return other.Target == name }) {
			list = append(list, swarm.NetworkAttachmentConfig{Target: name, Aliases: aliases})
		}
	}
	for _, attachment := range s.TaskTemplate.Networks {
		name := attachment.Target
		existing := r.view.Network(name)
		if existing != nil {
			name = existing.Spec.Name
		} else {
			existing = r.view.NetworkByName(name)
		}
		if owner := query.Deref(existing).Spec.Labels[stackspec.Label]; existing != nil && owner != r.clone.Source && owner != r.clone.Stack {
			r.note(s.Name, "it is not on the network %s", name)
		}
		if own := r.name(name); own != r.outbound() {
			add(own, attachment.Aliases)
		}
	}
	if len(list) == 0 {
		add(r.name("default"), nil)
	}
	if r.clone.Outbound {
		add(r.outbound(), nil)
	}
	return list
}

func (r *Rules) egress(given netpolicy.Rules) netpolicy.Rules {
	if r.clone.Outbound {
		return netpolicy.Rules{}
	}
	if !given.Restricted {
		given.Allow = []netpolicy.Rule{{}}
	}
	return netpolicy.Rules{Restricted: true, Allow: r.ownRules(given.Allow)}
}

// ownRules narrows rules to the services of the clone. A subnet may have stood for those of the source.
func (r *Rules) ownRules(rules []netpolicy.Rule) (own []netpolicy.Rule) {
	for _, rule := range rules {
		isOfOwnStack := slices.Contains([]string{"", netpolicy.OwnStack, netpolicy.AnyStack, r.clone.Source, r.clone.Stack}, rule.Stack)
		if !isOfOwnStack || rule.Service != "" && !r.isMember(rule.Service) {
			continue
		}
		next := netpolicy.Rule{Name: rule.Name, Stack: netpolicy.OwnStack, Ports: rule.Ports}
		if rule.Service != "" {
			next.Service = r.name(rule.Service)
		}
		for _, condition := range rule.Labels {
			if !strings.Contains(condition, netpolicy.StackKey) {
				next.Labels = append(next.Labels, condition)
			}
		}
		own = append(own, next)
	}
	return own
}
