package kube

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/ingress"
	"shoal/internal/text/lazyregexp"
)

const (
	nginxPrefix     = "nginx.ingress.kubernetes.io/"
	classAnnotation = "kubernetes.io/ingress.class"
)

// autoHTTP is the backend protocol with which ingress-nginx uses the scheme of each request. See resolveAutoHTTP.
const autoHTTP ingress.Protocol = "auto_http"

// nginxFlag reads a boolean annotation as ingress-nginx does, which also accepts True and 1.
func nginxFlag(o *object, name string, otherwise bool) bool {
	value, err := strconv.ParseBool(o.meta.Annotations[nginxPrefix+name])
	if err != nil {
		return otherwise
	}
	return value
}

func (t *translator) ingressRules(o *object, spec *networkingv1.IngressSpec, hosts map[string]ingressHost) (rules []routeRule) {
	if nginxFlag(o, "canary", false) {
		o.at("").warn("no route: canary annotations are not supported: use an HTTPRoute with weights")
		return nil
	}
	base := routeRule{Optional: true, err: unknownField(o)}
	for _, key := range slices.Sorted(maps.Keys(o.meta.Annotations)) {
		if err := t.annotate(o, &base.Route, key); err != nil {
			base.err = cmp.Or(base.err, fmt.Errorf("annotation %s: %w", key, err))
		}
	}
	class := cmp.Or(valueOf(spec.IngressClassName), o.meta.Annotations[classAnnotation])
	if len(base.Allow) == 0 && !isPublicIngressClass(class) {
		base.err = cmp.Or(base.err, notPublic(class, "remove the class, or add the annotation "+nginxPrefix+"allowlist-source-range"))
	}
	for i, rule := range orZero(spec.Rules) {
		r := base
		r.Host = cmp.Or(rule.Host, ingress.AnyHost)
		r.err = cmp.Or(r.err, hosts[r.Host].err)
		t.ingressTLS(o, &r.Route, spec.TLS)
		for j, path := range valueOf(rule.HTTP).Paths {
			r.field = o.at("spec").item("rules", i).item("http.paths", j)
			rules = append(rules, t.ingressPath(r, path, hosts[r.Host].usesRegex))
		}
		if spec.DefaultBackend != nil {
			r.field, r.fallback = o.at("spec.defaultBackend"), true
			rules = append(rules, t.ingressPath(r, networkingv1.HTTPIngressPath{Backend: *spec.DefaultBackend}, false))
		}
	}
	if len(rules) == 0 {
		o.at("").warn("no effect: it has no backend")
	}
	return rules
}

// isPublicIngressClass accepts the default names of controllers that serve everybody. That of AWS, alb, is internal by default.
func isPublicIngressClass(class string) bool {
	return slices.Contains([]string{"", "contour", "gce", "haproxy", "kong", "nginx", "public", "shoal", "traefik"}, class)
}

var privateClass = lazyregexp.New(`(?i)internal|private|intranet|vpn|tailscale|rilb`)

// checkPublicClass refuses the class of a Gateway, which always has one, if its name suggests a controller that only some clients can reach.
func checkPublicClass(class, advice string) error {
	if privateClass.MatchString(class) {
		return notPublic(class, advice)
	}
	return nil
}

func notPublic(class, advice string) error {
	return fmt.Errorf("its class %.60q may not be public, while all routes share the same addresses: %s", class, advice)
}

func (t *translator) ingressTLS(o *object, r *ingress.Route, entries []networkingv1.IngressTLS) {
	i := slices.IndexFunc(entries, func(e networkingv1.IngressTLS) bool { return slices.Contains(e.Hosts, r.Host) })
	if i < 0 {
		i = slices.IndexFunc(entries, func(e networkingv1.IngressTLS) bool {
			return len(e.Hosts) == 0 || slices.Contains(e.Hosts, ingress.Wildcard(r.Host))
		})
	}
	a := o.meta.Annotations
	forced := nginxFlag(o, "force-ssl-redirect", false)
	if r.Host == ingress.AnyHost || i < 0 && !forced {
		r.TLS = ingress.TLSOff
		return
	}
	r.AllowHTTP = !nginxFlag(o, "ssl-redirect", true) && !forced
	err := errors.New("there is no secretName")
	if i >= 0 && entries[i].SecretName != "" {
		var names []string
		names, err = t.routeSecrets(entries[i].SecretName, checkKeyPair, corev1.TLSCertKey, corev1.TLSPrivateKeyKey)
		if err == nil {
			r.TLSSecret, r.KeySecret = names[0], names[1]
			return
		}
	}
	acme := a["cert-manager.io/cluster-issuer"]+a["cert-manager.io/issuer"] != "" || a["kubernetes.io/tls-acme"] == "true"
	if !acme {
		r.TLS = ingress.TLSInternal
		o.at("spec.tls").warn("%q gets a certificate from the internal authority: %v", r.Host, err)
	}
}

// shareTLS applies the certificate of a host to its paths in other Ingresses.
func shareTLS(rules []routeRule) {
	secured := map[string]ingress.Route{}
	for _, r := range rules {
		if r.TLS != ingress.TLSOff {
			secured[r.Host] = r.Route
		}
	}
	for i := range rules {
		r := &rules[i]
		if other, found := secured[r.Host]; found && r.TLS == ingress.TLSOff {
			r.TLS, r.TLSSecret, r.KeySecret = other.TLS, other.TLSSecret, other.KeySecret
			r.AllowHTTP = !nginxFlag(r.field.object, "ssl-redirect", true)
		}
	}
}

// resolveAutoHTTP gives a route the protocol of its requests, if they all have the same.
func resolveAutoHTTP(rules []routeRule) {
	for i := range rules {
		switch r := &rules[i]; {
		case r.Protocol != autoHTTP:
		case r.TLS == ingress.TLSOff:
			r.Protocol = ""
		case r.AllowHTTP:
			r.Protocol = ""
			r.err = cmp.Or(r.err, errors.New("backend-protocol AUTO_HTTP cannot serve both HTTP and HTTPS: use one of them, or remove ssl-redirect"))
		default:
			r.Protocol = ingress.HTTPS
		}
	}
}

func checkKeyPair(data map[string][]byte) error {
	chain, key := data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey]
	if len(chain) == 0 || len(key) == 0 {
		return errors.New("it needs tls.crt and tls.key")
	}
	_, err := ingress.ParseCertificate(chain, key)
	return err
}
