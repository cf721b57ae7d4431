package kube

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/ingress"
	"shoal/cli/kube/internal/gateway"
)

const httpRouteKind = "HTTPRoute"

// orZero returns a list that has at least one item.
func orZero[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

func (t *translator) httpRouteRules(o *object, spec *gateway.HTTPRouteSpec) (rules []routeRule) {
	if !slices.ContainsFunc(spec.ParentRefs, func(ref gateway.ParentReference) bool { return ref != "Service" }) {
		o.at("spec.parentRefs").warn("no route: it is not attached to a gateway; any name will do")
		return nil
	}
	for i, rule := range orZero(spec.Rules) {
		backends, err := t.weightedBackends(rule.BackendRefs)
		for _, host := range orZero(spec.Hostnames) {
			for _, match := range orZero(rule.Matches) {
				r := routeRule{field: o.at("spec").item("rules", i), backends: backends}
				r.Host, r.Optional = cmp.Or(host, ingress.AnyHost), true
				r.err = cmp.Or(unknownField(o), err, r.applyRule(rule, match))
				if r.Redirect != "" {
					r.backends = t.redirectHolder()
				}
				// Routes redirect HTTP to HTTPS anyway, and a rule for that would loop.
				if r.Redirect != "https://"+r.Host+r.Path {
					rules = append(rules, r)
				}
			}
		}
	}
	return rules
}

func (t *translator) weightedBackends(refs []gateway.HTTPBackendRef) (all []routeBackend, err error) {
	for _, ref := range refs {
		weight := *cmp.Or(ref.Weight, new(uint32(1)))
		if weight == 0 {
			continue
		}
		o, _ := find[corev1.Service](t, ref.Name)
		if o == nil || ref.Group != "" || cmp.Or(ref.Kind, o.kind) != o.kind || ref.Namespace != "" && ref.Namespace != t.namespace(o) {
			return nil, fmt.Errorf("the backend %q is not a Service in these files", ref.Name)
		}
		found, err := t.routeBackends(ref.Name, networkingv1.ServiceBackendPort{Number: ref.Port}, float64(weight))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (r *routeRule) applyRule(rule gateway.HTTPRouteRule, match gateway.HTTPRouteMatch) error {
	r.Timeout = cmp.Or(rule.Timeouts["backendRequest"], rule.Timeouts["request"]).Duration
	if strings.HasPrefix(r.Host, "*") {
		r.TLS = ingress.TLSOff
	}
	err := r.applyMatch(match)
	for _, filter := range rule.Filters {
		err = cmp.Or(err, r.applyFilter(filter))
	}
	return err
}

func (r *routeRule) applyMatch(m gateway.HTTPRouteMatch) error {
	const exact = "Exact"
	r.Path, r.Exact, r.Method = m.Path.Value, m.Path.Type == exact, m.Method
	literal := slices.Contains([]string{"", "PathPrefix", exact}, m.Path.Type)
	for _, h := range m.Headers {
		r.Headers = append(r.Headers, ingress.Header{Name: h.Name, Value: h.Value})
		literal = literal && cmp.Or(h.Type, exact) == exact
	}
	if !literal {
		return errors.New("only the match types Exact and PathPrefix are supported")
	}
	return nil
}

func (r *routeRule) applyFilter(f gateway.HTTPRouteFilter) (err error) {
	switch f.Type {
	case "RequestHeaderModifier":
		r.SetHeaders = append(r.SetHeaders, r.headerChanges(f.RequestHeaderModifier)...)
	case "ResponseHeaderModifier":
		r.ResponseHeaders = append(r.ResponseHeaders, r.headerChanges(f.ResponseHeaderModifier)...)
	case "URLRewrite":
		if f.URLRewrite.Hostname != "" {
			r.SetHeaders = append(r.SetHeaders, ingress.Header{Name: "Host", Value: f.URLRewrite.Hostname})
		}
		r.Rewrite, err = r.newPath(f.URLRewrite.Path)
	case "RequestRedirect":
		return r.applyRedirect(f.RequestRedirect)
	default:
		return fmt.Errorf("the filter %q is not supported", f.Type)
	}
	return err
}

func (r *routeRule) headerChanges(f gateway.HTTPHeaderFilter) (headers []ingress.Header) {
	if len(f.Add) > 0 {
		r.field.warn("add replaces a header that is already present")
	}
	for _, h := range slices.Concat(f.Set, f.Add) {
		headers = append(headers, ingress.Header{Name: h.Name, Value: h.Value})
	}
	for _, name := range f.Remove {
		headers = append(headers, ingress.Header{Name: name})
	}
	return headers
}

func (r *routeRule) newPath(m *gateway.HTTPPathModifier) (string, error) {
	switch {
	case m == nil:
		return "", nil
	case m.Type == "ReplacePrefixMatch":
		return cmp.Or(m.ReplacePrefixMatch, "/"), nil
	case m.Type == "ReplaceFullPath" && r.Exact:
		return cmp.Or(m.ReplaceFullPath, "/"), nil
	}
	return "", errors.New("use ReplacePrefixMatch, or ReplaceFullPath with an Exact match")
}

func (r *routeRule) applyRedirect(f gateway.HTTPRequestRedirectFilter) error {
	path, err := r.newPath(f.Path)
	if err != nil {
		return err
	}
	r.RedirectCode = cmp.Or(f.StatusCode, http.StatusFound)
	if f.Scheme+f.Hostname == "" && f.Port == 0 {
		r.Redirect = path
		return nil
	}
	scheme, host := cmp.Or(f.Scheme, "https"), cmp.Or(f.Hostname, r.Host)
	if r.TLS == ingress.TLSOff {
		scheme = cmp.Or(f.Scheme, "http")
	}
	if strings.HasPrefix(host, "*") {
		return errors.New("a redirect to another scheme or port needs a hostname")
	}
	if f.Port != 0 && (scheme != "https" || f.Port != 443) {
		host += ":" + strconv.Itoa(f.Port)
	}
	r.Redirect = scheme + "://" + host + cmp.Or(path, r.Path)
	return nil
}
