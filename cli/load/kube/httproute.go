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
)

const (
	httpRouteKind = "HTTPRoute"
	gatewayKind   = "Gateway"
)

// orZero returns a list that has at least one item.
func orZero[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

func (t *translator) httpRouteRules(o *object, spec *HTTPRouteSpec) (rules []routeRule) {
	if !slices.ContainsFunc(spec.ParentRefs, func(ref ParentReference) bool { return ref.Kind != "Service" }) {
		o.at("spec.parentRefs").warn("no route: it is not attached to a gateway; any name will do")
		return nil
	}
	hosts := t.httpRouteHosts(o, spec)
	for i, rule := range orZero(spec.Rules) {
		backends, err := t.weightedBackends(rule.BackendRefs)
		for _, host := range hosts {
			for _, match := range orZero(rule.Matches) {
				r := host
				r.field = o.at("spec").item("rules", i)
				r.backends = backends
				r.err = cmp.Or(unknownField(o), host.err, err, r.applyRule(rule, match))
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

// orderHeaderMatches lets the earlier rule win among those that match equally many headers.
func orderHeaderMatches(rules []routeRule) {
	for i := range rules {
		r := &rules[i]
		for _, earlier := range rules[:i] {
			isTied := earlier.Host == r.Host && earlier.Path == r.Path && earlier.Exact == r.Exact && earlier.Method == r.Method
			if isTied && len(r.Headers) > 0 && len(earlier.Headers) == len(r.Headers) {
				r.Order++
			}
		}
	}
}

func (t *translator) weightedBackends(refs []HTTPBackendRef) (all []routeBackend, err error) {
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

func (r *routeRule) applyRule(rule HTTPRouteRule, match HTTPRouteMatch) error {
	r.Timeout = cmp.Or(rule.Timeouts["backendRequest"], rule.Timeouts["request"]).Duration
	err := r.applyMatch(match)
	for _, filter := range rule.Filters {
		err = cmp.Or(err, r.applyFilter(filter))
	}
	return err
}

// applyMatch leaves out the conditions that it cannot reproduce, so that the refusal covers their requests.
func (r *routeRule) applyMatch(m HTTPRouteMatch) (err error) {
	const exact = "Exact"
	errPattern := errors.New("only the match types Exact and PathPrefix are supported")
	r.Method = m.Method
	if slices.Contains([]string{"", "PathPrefix", exact}, m.Path.Type) {
		r.Path = m.Path.Value
		r.Exact = m.Path.Type == exact
	} else {
		r.Path = literalStart(m.Path.Value)
		r.StringPrefix = true
		err = errPattern
	}
	for _, h := range m.Headers {
		if cmp.Or(h.Type, exact) != exact {
			err = errPattern
			continue
		}
		r.Headers = append(r.Headers, ingress.Header{Name: h.Name, Value: h.Value})
	}
	return err
}

func (r *routeRule) applyFilter(f HTTPRouteFilter) (err error) {
	switch f.Type {
	case "RequestHeaderModifier":
		r.SetHeaders = append(r.SetHeaders, headerChanges(f.RequestHeaderModifier)...)
		r.AddHeaders = append(r.AddHeaders, headersOf(f.RequestHeaderModifier.Add)...)
	case "ResponseHeaderModifier":
		r.ResponseHeaders = append(r.ResponseHeaders, headerChanges(f.ResponseHeaderModifier)...)
		r.AddResponseHeaders = append(r.AddResponseHeaders, headersOf(f.ResponseHeaderModifier.Add)...)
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

func headerChanges(f HTTPHeaderFilter) []ingress.Header {
	headers := headersOf(f.Set)
	for _, name := range f.Remove {
		headers = append(headers, ingress.Header{Name: name})
	}
	return headers
}

func headersOf(list []HTTPHeader) (headers []ingress.Header) {
	for _, h := range list {
		headers = append(headers, ingress.Header{Name: h.Name, Value: h.Value})
	}
	return headers
}

func (r *routeRule) newPath(m *HTTPPathModifier) (string, error) {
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

func (r *routeRule) applyRedirect(f HTTPRequestRedirectFilter) error {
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
