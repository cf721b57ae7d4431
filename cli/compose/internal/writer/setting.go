package writer

import (
	"strings"

	"shoal/api"
	"shoal/api/stackspec"
)

func endpoints(all []api.Endpoint) (t tree) {
	for _, e := range all {
		var ports []tree
		for _, p := range e.Ports {
			port := tree{}
			port.add("name", p.Name)
			port.put("port", p.Port)
			port.add("target", p.TargetPort)
			port.add("protocol", string(p.Protocol))
			ports = append(ports, port)
		}
		endpoint := tree{}
		endpoint.add("namespace", e.Namespace)
		endpoint.add("headless", e.Headless)
		endpoint.add("publish_not_ready", e.PublishNotReady)
		endpoint.add("ports", ports)
		t.put(e.Name, endpoint)
	}
	return t
}

// identity writes the extensions of deploy.
func identity(t *tree, s stackspec.Service) {
	if s.Run != nil && s.Run.Identity != "" {
		t.put("x-identity", "stable")
	}
	if s.Scheduling == nil {
		return
	}
	if s.Scheduling.Ordered {
		t.put("x-order", "ordered")
	}
	if b := s.Scheduling.Disruption; b != nil {
		budget := tree{}
		budget.add("max_unavailable", b.MaxUnavailable)
		budget.add("min_available", b.MinAvailable)
		t.put("x-disruption", budget)
	}
}

// affinity writes the extensions of deploy.placement.
func (w *writer) affinity(t *tree, s stackspec.Service) {
	if s.Scheduling == nil {
		return
	}
	var terms, rules []tree
	for _, term := range s.Scheduling.NodeAffinity {
		item := tree{{"constraints", term.Constraints}}
		item.add("weight", term.Weight)
		terms = append(terms, item)
	}
	for _, a := range s.Scheduling.Affinity {
		item := tree{{"near", w.serviceKeys(a.Services)}}
		if a.Apart {
			item[0].key = "apart"
		}
		item.add("scope", a.Scope)
		item.add("weight", a.Weight)
		rules = append(rules, item)
	}
	var tolerations []string
	for _, toleration := range s.Scheduling.Tolerations {
		tolerations = append(tolerations, toleration.String())
	}
	t.add("x-node-affinity", terms)
	t.add("x-affinity", rules)
	t.add("x-tolerate", tolerations)
}

func (w *writer) serviceKeys(names []string) (keys []string) {
	for _, name := range names {
		keys = append(keys, strings.TrimPrefix(name, w.stack+"_"))
	}
	return keys
}
