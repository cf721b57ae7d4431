package kube

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/ingress"
	"shoal/internal/text/lazyregexp"
)

// patternChars start the part of a path that is not literal.
const patternChars = `*?()[]{}|^$\`

// routeRule is one match of an Ingress or HTTPRoute. It fails no deploy: with err, it gets a warning and refuses its requests.
type routeRule struct {
	ingress.Route
	field    field
	backends []routeBackend
	fallback bool // another rule with the same match takes precedence
	err      error
}

type routeBackend struct {
	*workload
	port   uint16
	weight float64
}

// applyRoutes needs the endpoints of the workloads.
func (t *translator) applyRoutes() {
	var rules []routeRule
	hosts := t.ingressHosts()
	for o, v := range each[networkingv1.Ingress](t) {
		rules = append(rules, t.ingressRules(o, &v.Spec, hosts)...)
	}
	shareTLS(rules)
	resolveAutoHTTP(rules)
	for o, v := range each[HTTPRoute](t) {
		rules = append(rules, t.httpRouteRules(o, &v.Spec)...)
	}
	for i := range rules {
		t.checkRule(&rules[i])
	}
	slices.SortStableFunc(rules, func(a, b routeRule) int { return a.rank() - b.rank() })
	orderHeaderMatches(rules)
	taken := map[string]bool{}
	for _, r := range rules {
		switch {
		case !taken[r.Match()]:
			taken[r.Match()] = true
			r.attach()
		case !r.fallback && r.err == nil:
			r.field.warn("no route: another rule takes precedence for %s", r.Match())
		}
	}
}

// rank orders the rules with the same match. No order of Ingresses is defined, so one that may restrict access comes first.
func (r *routeRule) rank() int {
	switch {
	case r.fallback:
		return 1
	case r.field.object.kind != httpRouteKind && r.Restricts():
		return -1
	}
	return 0
}

// checkRule makes the route canonical. A rule that cannot be reproduced refuses its requests, so that no broader one gets them.
func (t *translator) checkRule(r *routeRule) {
	if strings.ContainsAny(r.Path, patternChars) {
		r.err = cmp.Or(r.err, fmt.Errorf("the path %q is a pattern: use a prefix or an exact path", r.Path))
	}
	status := http.StatusForbidden
	if len(r.backends) == 0 {
		r.err = cmp.Or(r.err, errors.New("it has no backend"))
		status = http.StatusInternalServerError // as Gateway API specifies
	} else if r.Redirect == "" {
		r.Port = r.backends[0].port
	}
	route, err := r.Canonical()
	r.err = cmp.Or(r.err, err)
	if r.err == nil {
		r.Route = route
		return
	}
	r.field.warn("its requests get the status %d: %v", status, r.err)
	refused, err := r.refusal(status)
	r.Route = refused
	r.backends = slices.Concat(r.backends, t.redirectHolder())
	r.backends = r.backends[:min(1, len(r.backends))]
	if err != nil { // no request has such a host
		r.backends = nil
	}
}

// refusal widens a match that is invalid to what is literal in its path.
func (r *routeRule) refusal(status int) (ingress.Route, error) {
	refused, err := r.Refusal(status).Canonical()
	if err == nil && !strings.ContainsAny(r.Path, patternChars) {
		return refused, nil
	}
	wider := ingress.Route{Host: r.Host, Path: literalStart(r.Path), StringPrefix: true, IgnoreCase: r.IgnoreCase, Priority: r.Priority}
	return wider.Refusal(status).Canonical()
}

var literalPathPrefix = lazyregexp.New(`^(/[\w-]+)*/?`)

// literalStart returns a valid prefix of all paths that a regular expression matches from their start.
func literalStart(expression string) string {
	expression = strings.TrimPrefix(expression, "^")
	if tree, err := syntax.Parse(expression, syntax.Perl); err == nil && tree.Op == syntax.OpAlternate {
		return ""
	}
	start := literalPathPrefix.FindString(expression)
	isQuantified := start != "" && strings.IndexAny(expression[len(start):], "?*{") == 0
	if isQuantified {
		return start[:len(start)-1]
	}
	return start
}

func (r *routeRule) attach() {
	var total float64
	for _, b := range r.backends {
		total += b.weight
	}
	for _, b := range r.backends {
		route := r.Route
		if r.Port != 0 {
			route.Port = b.port
		}
		if len(r.backends) > 1 {
			route.Weight = max(1, int(math.Round(1000*b.weight/total)))
		}
		b.service.Routes, b.origins["Routes"] = append(b.service.Routes, route), r.field
	}
}

// routeBackends returns the workloads behind a port of a Service, which share weight equally.
func (t *translator) routeBackends(name string, port networkingv1.ServiceBackendPort, weight float64) (found []routeBackend, err error) {
	for _, w := range t.workloads {
		for _, e := range w.service.Endpoints {
			if e.Name != name || e.Hostname != "" || !w.routable() {
				continue
			}
			for _, p := range e.Ports {
				if p.Protocol == swarm.PortConfigProtocolTCP && (int32(p.Port) == port.Number || p.Name != "" && p.Name == port.Name) {
					found = append(found, routeBackend{workload: w, port: p.TargetPort})
				}
			}
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("these files need a Service %q with that port, which selects a whole workload on the stack's network", name)
	}
	for i := range found {
		found[i].weight = weight / float64(len(found))
	}
	return found, nil
}

func (w *workload) routable() bool {
	return !w.isJob() && w.hook == nil && !w.test && !w.pod.Spec.HostNetwork
}

// redirectHolder returns a workload to store a route that needs no backend.
func (t *translator) redirectHolder() []routeBackend {
	if i := slices.IndexFunc(t.workloads, (*workload).routable); i >= 0 {
		return []routeBackend{{workload: t.workloads[i]}}
	}
	return nil
}

// checkRouteKind is checkFields for objects that become routes. Their unknown fields only cost the route.
func (t *translator) checkRouteKind(o *object) {
	if o.hookCopy || o.test {
		o.value = nil
	}
	for _, problem := range o.problems {
		o.warnings = append(o.warnings, problem+" (no route)")
	}
	o.problems = nil
	if o.value != nil {
		t.checkKnownFields(o)
	}
}

func unknownField(o *object) error {
	if i := slices.IndexFunc(o.unknown, func(path string) bool { return !strings.HasPrefix(path, "status.") }); i >= 0 {
		return fmt.Errorf("the field %s is not supported", o.unknown[i])
	}
	return nil
}

// routeSecrets returns the secrets for keys of a Secret. It can only check the content of one in the files.
func (t *translator) routeSecrets(name string, check func(data map[string][]byte) error, keys ...string) (names []string, err error) {
	i := slices.IndexFunc(t.objects, func(o *object) bool {
		return o.kind == secretKind && o.meta.Name == name && o.value != nil && !o.hookCopy
	})
	if i < 0 {
		earlier := t.clusterErr
		v := t.clusterValues(secretKind, name)
		t.clusterErr = earlier // a route must not fail the deploy
		for _, key := range keys {
			if _, found := v.data[key]; !found {
				return nil, fmt.Errorf("the Secret %q is not in these files, and the secret %[1]s.%s was not found", name, key)
			}
			names = append(names, name+"."+key)
		}
		return names, nil
	}
	o := t.objects[i]
	o.used = true
	data := dataOf(o)
	if err := check(data); err != nil {
		return nil, fmt.Errorf("the Secret %s is invalid: %w", name, err)
	}
	for _, key := range keys {
		owned := t.ownedName(o, key, t.secrets)
		t.secrets[owned], t.out.sources["secret "+owned] = data[key], o
		names = append(names, owned)
	}
	return names, nil
}
