package kube

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"shoal/api/ingress"
)

// listener is one of a Gateway in the files.
type listener struct {
	Listener
	err error // why its routes must not be served
}

// newListener takes a further port beside a standard one for a private port. A Gateway that has only others,
// such as 8443, is usually behind a load balancer.
func newListener(parent *Gateway, l Listener) listener {
	const advice = "use the listener and class for public traffic, or an Ingress with allowlist-source-range"
	hasStandardPort := slices.ContainsFunc(parent.Spec.Listeners, isStandardPort)
	switch {
	case len(parent.Spec.TLS.Frontend)+len(l.TLS.FrontendValidation) > 0 && l.Protocol == "HTTPS":
		return listener{l, errors.New("its listener validates client certificates, which is not supported")}
	case hasStandardPort && !isStandardPort(l):
		return listener{l, fmt.Errorf("port %d of its Gateway may not be public, while all routes share the same ports: %s", l.Port, advice)}
	}
	return listener{l, checkPublicClass(parent.Spec.GatewayClassName, advice)}
}

func isStandardPort(l Listener) bool {
	return l.Port == 0 || l.Port == 80 || l.Port == 443
}

// rank puts the listener first that decides how a host is served. One that has listeners for both redirects HTTP.
func (l listener) rank() int {
	switch {
	case l.err != nil && !isStandardPort(l.Listener):
		return 2
	case l.Protocol == "HTTPS":
		return 0
	}
	return 1
}

// httpRouteHosts returns a rule with only the host and its TLS for each host of an HTTPRoute.
func (t *translator) httpRouteHosts(o *object, spec *HTTPRouteSpec) (hosts []routeRule) {
	listeners, isKnown := t.listenersOf(spec.ParentRefs)
	if !isKnown {
		listeners = append(listeners, listener{})
	}
	if !isKnown && len(spec.Hostnames) == 0 {
		o.at("spec.parentRefs").warn("its Gateway is not in these files, so it serves all hosts over plain HTTP: add hostnames, or the Gateway")
	}
	slices.SortStableFunc(listeners, func(a, b listener) int { return a.rank() - b.rank() })
	for _, l := range listeners {
		for _, name := range orZero(spec.Hostnames) {
			host, overlaps := narrowerHost(l.Hostname, name)
			if overlaps && !slices.ContainsFunc(hosts, func(r routeRule) bool { return r.Host == host }) {
				hosts = append(hosts, t.listenerRule(o, l, host))
			}
		}
	}
	if len(hosts) == 0 {
		o.at("spec.parentRefs").warn("no route: no HTTP or HTTPS listener of its Gateway accepts its hostnames")
	}
	return hosts
}

// listenersOf also reports whether all parents are in the files.
func (t *translator) listenersOf(parents []ParentReference) (listeners []listener, isKnown bool) {
	isKnown = true
	for _, ref := range parents {
		_, parent := find[Gateway](t, ref.Name)
		if parent == nil || cmp.Or(ref.Kind, gatewayKind) != gatewayKind {
			isKnown = isKnown && ref.Kind == "Service"
			continue
		}
		for _, l := range parent.Spec.Listeners {
			isSelected := cmp.Or(ref.SectionName, l.Name) == l.Name && cmp.Or(ref.Port, l.Port) == l.Port
			if isSelected && (l.Protocol == "HTTP" || l.Protocol == "HTTPS") {
				listeners = append(listeners, newListener(parent, l))
			}
		}
	}
	return listeners, isKnown
}

// narrowerHost returns the hosts that two names have in common. Each may be a wildcard, or "" for all.
func narrowerHost(a, b string) (host string, overlaps bool) {
	includes := func(wide, narrow string) bool {
		return wide == "" || wide == narrow || strings.HasPrefix(wide, "*.") && strings.HasSuffix(narrow, wide[1:])
	}
	if includes(a, b) {
		return cmp.Or(b, ingress.AnyHost), true
	}
	return a, includes(b, a)
}

func (t *translator) listenerRule(o *object, l listener, host string) (r routeRule) {
	r.Host = host
	r.Optional = true
	r.err = l.err
	if l.err == nil && !isStandardPort(l.Listener) {
		o.at("spec.parentRefs").warn("%q is served on the ports of all routes instead of port %d: if that one is not public, do not deploy this route", host, l.Port)
	}
	isWildcard := strings.HasPrefix(host, "*")
	if l.Protocol != "HTTPS" {
		if isWildcard {
			r.TLS = ingress.TLSOff
		}
		return r
	}
	secret := orZero(l.TLS.CertificateRefs)[0].Name
	names, err := t.routeSecrets(secret, checkKeyPair, corev1.TLSCertKey, corev1.TLSPrivateKeyKey)
	switch {
	case err == nil:
		r.TLSSecret = names[0]
		r.KeySecret = names[1]
	case host == ingress.AnyHost:
		r.err = cmp.Or(r.err, err)
	case isWildcard:
		r.TLS = ingress.TLSInternal
		o.at("spec.parentRefs").warn("%q gets a certificate from the internal authority: %v", host, err)
	}
	return r
}
