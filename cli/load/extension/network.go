package extension

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"shoal/api/netpolicy"
	"shoal/internal/text/keyvalue"
)

// Connect declares x-connect, which adds to stacks.
func Connect(stacks *[]string) []Key {
	return []Key{key("x-connect", "Other stacks to reach by name; at the top level, for all services", oneOrList(stacks, text))}
}

// oneOrList is a list of scalars that may be written as its only item. A flag adds an item.
func oneOrList[T any](p *[]T, item func(*T) Type) Type {
	next := func() Type {
		*p = append(*p, *new(T))
		return item(&(*p)[len(*p)-1])
	}
	t := list(p, item)
	t.Kind += " or " + t.Item.Kind
	t.read = func(v Value) {
		for _, element := range v.oneOrMore() {
			next().read(element.required())
		}
	}
	return t.withFlag(func(text string) error { return next().Set(text) })
}

func networkPolicy(p *netpolicy.Policy, scope Scope) []Key {
	const wants = `service=,stack=,label=,subnet=,except=,port=; or "all" or "none"`
	const usage = `, such as "service=web,port=80"; repeatable, and replaces the earlier rules`
	return []Key{
		{
			Name: "x-allow", Help: "Accept only these connections", Type: policyRules(&p.Ingress, scope), Section: "Network policy", Title: "Ingress:",
			Flag: Flag{Name: "allow", Kind: "rule", Usage: "Accept only these connections" + usage, Wants: wants},
		},
		{
			Name: "x-allow-egress", Help: "Open only these connections", Type: policyRules(&p.Egress, scope), Section: "Network policy", Title: "Egress:",
			Flag: Flag{Name: "allow-egress", Kind: "rule", Usage: "Open only these connections" + usage, Wants: wants},
		},
	}
}

func policyRules(p *netpolicy.Rules, scope Scope) Type {
	rules := list(&p.Allow, func(r *netpolicy.Rule) Type { return policyRule(r, scope).required() })
	t := rules.then(func(v Value) {
		p.Restricted = v.IsSet()
		if v.null {
			v.Fail("has no value: write [] to allow nothing, or remove the key to allow everything")
		}
	})
	t.show = func() string { return cmp.Or(rules.show(), "\tnone") }
	t.write = func() any {
		if p.Restricted && len(p.Allow) == 0 {
			return []any{}
		}
		return rules.write()
	}
	var given []netpolicy.Rule
	return t.withFlag(func(text string) error {
		if text == "all" || text == "none" {
			*p, given = netpolicy.Rules{Restricted: text == "none"}, nil
			return nil
		}
		rule, err := parsePolicyRule(text)
		if rule.Service == Self {
			rule.Service = cmp.Or(scope.Self, Self)
		}
		given = append(given, rule)
		*p = netpolicy.Rules{Restricted: true, Allow: given}
		return err
	})
}

func policyRule(r *netpolicy.Rule, scope Scope) Type {
	service := scalar("text", &r.Service, func(name string) (string, error) { return name, nil },
		func(name string) string { return strings.TrimPrefix(name, scope.Stack+"_") })
	service.read = func(v Value) {
		if v.IsSet() {
			r.Service = scope.Service(v)
		}
	}
	subnet := func(p *netip.Prefix) Type { return scalar("text", p, netpolicy.ParseSubnet, netip.Prefix.String) }
	port := func(p *netpolicy.Port) Type {
		return scalar("text", p, netpolicy.ParsePort, netpolicy.Port.String)
	}
	return mapping(
		key("service", "A service of the file, self, or STACK_SERVICE", service),
		key("stack", "All services of a stack; self, or * for all services", text(&r.Stack)),
		key("labels", "Conditions on container labels", oneOrList(&r.Labels, text)),
		key("subnet", "An address or a subnet", subnet(&r.Subnet)),
		key("except", "Parts of the subnet to leave out", oneOrList(&r.Except, subnet)),
		key("ports", "Container ports of the destination; the default is all", oneOrList(&r.Ports, port)),
		key("name", "Name of the rule in explanations", text(&r.Name)),
	).then(refuseEmptyEntries)
}

// refuseEmptyEntries keeps a rule from allowing everything because a template rendered no value.
func refuseEmptyEntries(rule Value) {
	entries, _ := rule.raw.(map[string]any)
	for name, raw := range entries {
		if items, isList := raw.([]any); raw == nil || isList && len(items) == 0 {
			rule.Get(name).Fail("must not be empty: give a value or remove the key")
		}
	}
}

func parsePolicyRule(text string) (r netpolicy.Rule, err error) {
	fields, err := keyvalue.Fields(text)
	if err != nil {
		return r, err
	}
	for _, field := range fields {
		name, value := keyvalue.Cut(field)
		if value == "" {
			return r, fmt.Errorf("option %q needs a value", field)
		}
		if name == "port" || name == "label" {
			name += "s"
		}
		if err := setOption(policyRule(&r, Scope{}).Keys, name, value, fmt.Errorf("unknown option %q", field)); err != nil {
			return r, err
		}
	}
	return r, nil
}
