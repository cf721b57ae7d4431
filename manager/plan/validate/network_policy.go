package validate

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"

	"shoal/api/netpolicy"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// Limits of a policy. Each port of a rule becomes an nftables rule for each task.
const (
	maxPolicyPorts    = 1000
	maxRuleConditions = 32
	maxRuleText       = 512
)

func checkNetworkPolicy(p *netpolicy.Policy) error {
	if p == nil {
		return nil
	}
	return cmp.Or(checkRules("Ingress", p.Ingress), checkRules("Egress", p.Egress))
}

func checkRules(direction string, rules netpolicy.Rules) error {
	ports := 0
	for i, r := range rules.Allow {
		ports += max(len(r.Ports), 1)
		problem := ruleProblem(r)
		switch {
		case !rules.Restricted:
			problem = "it has no effect unless Restricted is set"
		case ports > maxPolicyPorts:
			problem = fmt.Sprintf("the rules have more than %d ports together: use ranges", maxPolicyPorts)
		}
		if problem != "" {
			field := fmt.Sprintf("%s.Allow[%d]", direction, i)
			return apierr.At(field, apierr.Invalid("invalid NetworkPolicy.%s: %s", field, problem))
		}
	}
	return nil
}

var (
	policyName      = regexp.MustCompile(`^[\w.-]*$`)
	policyCondition = lazyregexp.New(`^(![\w./-]+|[\w./-]+(!?=[\w.-]{0,63}(\|[\w.-]{0,63})*)?)$`)
)

func ruleProblem(r netpolicy.Rule) string {
	outside := func(p netip.Prefix) bool { return !r.Subnet.Contains(p.Addr()) || p.Bits() <= r.Subnet.Bits() }
	switch {
	case len(r.Labels)+len(r.Except) > maxRuleConditions:
		return fmt.Sprintf("it has more than %d labels or exceptions: split it", maxRuleConditions)
	case slices.ContainsFunc(append([]string{r.Name, r.Service, r.Stack}, r.Labels...), func(s string) bool { return len(s) > maxRuleText }):
		return fmt.Sprintf("a name or label is longer than %d bytes: shorten it", maxRuleText)
	case !policyName.MatchString(r.Service), r.Stack != netpolicy.AnyStack && !policyName.MatchString(r.Stack):
		return "service and stack each take one name: add a rule for each"
	case r.Subnet.IsValid() && r.SelectsServices():
		return "subnet cannot be combined with service, stack or labels: use two rules"
	case slices.ContainsFunc(r.Except, outside):
		return "except must list parts of subnet"
	case slices.ContainsFunc(r.Labels, func(s string) bool { return !policyCondition.MatchString(s) }):
		return "write each label as KEY, !KEY, KEY=VALUE or KEY!=VALUE, with values of up to 63 letters, digits, '-', '_' and '.'"
	case slices.ContainsFunc(r.Ports, func(p netpolicy.Port) bool { return !p.Valid() }):
		return "a port needs the protocol tcp, udp or sctp, and a range within 1 to 65535"
	}
	return ""
}
