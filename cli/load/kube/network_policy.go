package kube

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/intstr"

	"shoal/api/netpolicy"
)

// applyNetworkPolicy adds the rules of a policy to the workloads that it selects. Peers stay
// selectors, so that they also match hooks and other stacks.
func (t *translator) applyNetworkPolicy(o *object, spec *networkingv1.NetworkPolicySpec) {
	f := o.at("spec")
	t.checkNamespace(o)
	for _, policyType := range spec.PolicyTypes {
		oneOf(f.at("policyTypes"), policyType, networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress)
	}
	selector := parseSelector(f.at("podSelector"), &spec.PodSelector)
	selected := slices.DeleteFunc(slices.Clone(t.workloads), func(w *workload) bool { return !w.matches(selector) })
	if len(selected) == 0 {
		f.at("podSelector").warn("no effect: it matches no workload in these files")
	}
	for _, w := range selected {
		switch {
		case w.pod.Spec.HostNetwork:
			f.at("podSelector").warn("no effect on %s %s, which is on the host network", w.kind, w.meta.Name)
		case w.hook == nil && t.Chart && len(hookEvents(o)) > 0:
			f.at("podSelector").warn("no effect on %s %s: a policy that is a hook applies only to hooks", w.kind, w.meta.Name)
		default:
			t.restrict(f, spec, w)
		}
	}
}

func (t *translator) restrict(f field, spec *networkingv1.NetworkPolicySpec, w *workload) {
	policy := cmp.Or(w.service.NetworkPolicy, &netpolicy.Policy{})
	w.service.NetworkPolicy, w.origins["NetworkPolicy"] = policy, f
	if len(spec.PolicyTypes) == 0 || slices.Contains(spec.PolicyTypes, networkingv1.PolicyTypeIngress) {
		policy.Ingress.Restricted = true
		for i, r := range spec.Ingress {
			at := f.item("ingress", i)
			w.checkNamedPorts(at, r.Ports)
			policy.Ingress.Allow = append(policy.Ingress.Allow, withPorts(at, t.peers(at, "from", r.From), r.Ports, w.containerPorts())...)
		}
	}
	if len(spec.PolicyTypes) == 0 && len(spec.Egress) > 0 || slices.Contains(spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
		policy.Egress.Restricted = true
		for i, r := range spec.Egress {
			policy.Egress.Allow = append(policy.Egress.Allow, t.egressRules(f.item("egress", i), r)...)
		}
	}
}

func (w *workload) checkNamedPorts(f field, ports []networkingv1.NetworkPolicyPort) {
	for i, p := range ports {
		at := f.item("ports", i)
		port, found := policyPort(at, p, w.containerPorts())
		if !found {
			at.at("port").warn("allows nothing on %s %s, which has no %s port named %q", w.kind, w.meta.Name, port.Protocol, p.Port.StrVal)
		}
	}
}

// egressRules resolves named ports for each destination in these files.
func (t *translator) egressRules(f field, r networkingv1.NetworkPolicyEgressRule) []netpolicy.Rule {
	peers := t.peers(f, "to", r.To)
	rules := withPorts(f, peers, r.Ports, nil)
	named := slices.DeleteFunc(slices.Clone(r.Ports), func(p networkingv1.NetworkPolicyPort) bool { return valueOf(p.Port).Type != intstr.String })
	if len(named) == 0 {
		return rules
	}
	f.at("ports").warn("a named port allows connections only to the workloads in these files")
	for _, w := range t.workloads {
		peer := netpolicy.Peer{Service: w.service.Name, Stack: t.stack, Labels: w.pod.Labels}
		if len(r.To) == 0 || slices.ContainsFunc(peers, func(rule netpolicy.Rule) bool { return rule.Selects(t.stack, peer) }) {
			rules = append(rules, withPorts(f, []netpolicy.Rule{{Service: peer.Service}}, named, w.containerPorts())...)
		}
	}
	return rules
}

// withPorts completes the rules of peers. There are none if all ports are names that the destination lacks.
func withPorts(f field, peers []netpolicy.Rule, given []networkingv1.NetworkPolicyPort, declared []corev1.ContainerPort) []netpolicy.Rule {
	var ports []netpolicy.Port
	for i, p := range given {
		if port, ok := policyPort(f.item("ports", i), p, declared); ok {
			ports = append(ports, port)
		}
	}
	if len(given) > 0 && len(ports) == 0 {
		return nil
	}
	rules := slices.Clone(peers)
	for i := range rules {
		rules[i].Name, rules[i].Ports = fmt.Sprintf("NetworkPolicy %s (%s)", f.object.meta.Name, f.path), ports
	}
	return rules
}

func policyPort(f field, p networkingv1.NetworkPolicyPort, declared []corev1.ContainerPort) (netpolicy.Port, bool) {
	kind := cmp.Or(valueOf(p.Protocol), corev1.ProtocolTCP)
	oneOf(f.at("protocol"), kind, corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP)
	port := netpolicy.Port{Protocol: strings.ToLower(string(kind)), First: 1, Last: math.MaxUint16}
	if p.Port == nil {
		if p.EndPort != nil {
			f.at("endPort").warn("no effect without port: all ports are allowed")
		}
		return port, true
	}
	ofOtherKind := func(c corev1.ContainerPort) bool { return cmp.Or(c.Protocol, corev1.ProtocolTCP) != kind }
	number, ok := resolvePort(*p.Port, slices.DeleteFunc(slices.Clone(declared), ofOtherKind))
	if !ok {
		return port, false
	}
	port.First = portNumber(f.at("port"), number)
	port.Last = port.First
	if p.EndPort != nil {
		port.Last = portNumber(f.at("endPort"), *p.EndPort)
	}
	return port, true
}

// peers returns a rule without ports for each peer that can match anything.
func (t *translator) peers(f field, key string, given []networkingv1.NetworkPolicyPeer) (rules []netpolicy.Rule) {
	if len(given) == 0 {
		return []netpolicy.Rule{{}}
	}
	for i, peer := range given {
		at := f.item(key, i)
		rule := netpolicy.Rule{Stack: netpolicy.OwnStack}
		for _, r := range selectorRequirements(at.at("podSelector"), peer.PodSelector) {
			if isControllerLabel(r.Key()) {
				at.at("podSelector").warn("only Kubernetes adds the label %s: use a label of the pod template", r.Key())
			}
			rule.Labels = append(rule.Labels, labelCondition(r.Key(), r.Operator(), r.ValuesUnsorted()))
		}
		switch {
		case (peer.IPBlock == nil) == (peer.PodSelector == nil && peer.NamespaceSelector == nil):
			at.refuse("needs either ipBlock, or podSelector and namespaceSelector or one of them")
		case peer.IPBlock != nil:
			rules = append(rules, subnetRule(at.at("ipBlock"), peer.IPBlock))
		case peer.NamespaceSelector == nil:
			rules = append(rules, rule)
		default:
			rules = append(rules, t.inNamespaces(at.at("namespaceSelector"), rule, peer.NamespaceSelector)...)
		}
	}
	return rules
}

// inNamespaces applies a selector to stacks, whose only label is their name.
func (t *translator) inNamespaces(f field, rule netpolicy.Rule, selector *metav1.LabelSelector) []netpolicy.Rule {
	rule.Stack = netpolicy.AnyStack
	for _, r := range selectorRequirements(f, selector) {
		names := r.ValuesUnsorted()
		if slices.Contains(names, t.namespace(f.object)) {
			names = appendNew(names, t.stack)
		}
		if r.Key() == corev1.LabelMetadataName {
			rule.Labels = append(rule.Labels, labelCondition(netpolicy.StackKey, r.Operator(), names))
		} else if !r.Matches(labels.Set{}) {
			f.warn("matches nothing: select a stack or release with the label %s", corev1.LabelMetadataName)
			return nil
		}
	}
	return []netpolicy.Rule{rule}
}

func selectorRequirements(f field, selector *metav1.LabelSelector) labels.Requirements {
	requirements, _ := parseSelector(f, selector).Requirements() // none without a selector
	return requirements
}

func labelCondition(key string, operator selection.Operator, values []string) string {
	list := strings.Join(slices.Sorted(slices.Values(values)), "|")
	switch operator {
	case selection.Exists:
		return key
	case selection.DoesNotExist:
		return "!" + key
	case selection.NotIn:
		return key + "!=" + list
	default:
		return key + "=" + list
	}
}

func subnetRule(f field, block *networkingv1.IPBlock) netpolicy.Rule {
	parse := func(f field, text string) netip.Prefix {
		subnet, err := netpolicy.ParseSubnet(text)
		if err != nil {
			f.refuse("%v", err)
		}
		return subnet
	}
	rule := netpolicy.Rule{Subnet: parse(f.at("cidr"), block.CIDR)}
	for i, text := range block.Except {
		rule.Except = append(rule.Except, parse(f.item("except", i), text))
	}
	return rule
}
