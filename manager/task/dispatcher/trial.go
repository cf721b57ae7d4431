package dispatcher

import "shoal/api/netpolicy"

// trialPolicy narrows a policy, which may be nil, so that the tasks of a trial rebuild connect only to its services.
func trialPolicy(given *netpolicy.Policy) *netpolicy.Policy {
	var policy netpolicy.Policy
	if given != nil {
		policy = *given
	}
	rules := policy.Egress.Allow
	if !policy.Egress.Restricted {
		rules = []netpolicy.Rule{{}}
	}
	policy.Egress = netpolicy.Rules{Restricted: true}
	for _, rule := range rules {
		if !rule.SelectsServices() {
			rule = netpolicy.Rule{Name: rule.Name, Stack: netpolicy.AnyStack, Ports: rule.Ports}
		}
		policy.Egress.Allow = append(policy.Egress.Allow, rule)
	}
	return &policy
}
