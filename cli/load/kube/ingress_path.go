package kube

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/ingress"
	"shoal/internal/text/lazyregexp"
)

// ingressHost is what ingress-nginx applies to all paths of a host, whichever Ingress asks for it.
type ingressHost struct {
	usesRegex bool
	err       error
}

func (t *translator) ingressHosts() map[string]ingressHost {
	hosts := map[string]ingressHost{}
	for o, v := range each[networkingv1.Ingress](t) {
		target := nginxValue(o, "rewrite-target", "")
		for _, rule := range orZero(v.Spec.Rules) {
			name := cmp.Or(rule.Host, ingress.AnyHost)
			host := hosts[name]
			for _, path := range valueOf(rule.HTTP).Paths {
				host.usesRegex = host.usesRegex || nginxFlag(o, "use-regex", false) || target != "" && target != path.Path
			}
			for _, annotation := range []string{"auth-tls-secret", "server-snippet"} {
				if nginxValue(o, annotation, "") != "" {
					host.err = fmt.Errorf("%s of Ingress %s may restrict the whole host, and is not supported", annotation, o.meta.Name)
				}
			}
			hosts[name] = host
		}
	}
	return hosts
}

// The ends of path patterns that accept any rest, and so leave a prefix.
const (
	restAtSegment = "(/|$)(.*)"
	restAtSlash   = "/(.*)"
	restOptional  = "/?(.*)"
)

func (t *translator) ingressPath(r routeRule, path networkingv1.HTTPIngressPath, usesRegex bool) routeRule {
	text := cmp.Or(path.Path, "/")
	rest := r.applyPath(text, valueOf(path.PathType), usesRegex)
	if target := nginxValue(r.field.object, "rewrite-target", text); target != text && !r.fallback {
		r.applyRewrite(text, rest, target)
	}
	err := errors.New("its backend is not a Service")
	if s := path.Backend.Service; s != nil {
		r.backends, err = t.routeBackends(s.Name, s.Port, 1)
	}
	r.err = cmp.Or(r.err, err)
	return r
}

var restOfPath = lazyregexp.New(`(\(/\|\$\)\(\.\*\)|/?\??\(\.\*\)|/\.?\*|\.\*|\$)$`)

// applyPath returns the pattern at the end of the path. With regular expressions, ingress-nginx
// ignores the path's type and letter case, and tries the longest first.
func (r *routeRule) applyPath(text string, kind networkingv1.PathType, usesRegex bool) (rest string) {
	if usesRegex && text != "/" {
		r.IgnoreCase = true
		r.Priority = len(text)
	}
	if kind == networkingv1.PathTypeExact && !usesRegex {
		r.Path = text
		r.Exact = true
		return ""
	}
	rest = restOfPath.FindString(text)
	r.Path = strings.TrimSuffix(text, rest)
	switch rest {
	case "":
		r.StringPrefix = usesRegex || kind != networkingv1.PathTypePrefix
	case "$":
		r.Exact = true
	case restAtSegment:
	case restAtSlash, "/.*":
		r.Path += "/"
		r.StringPrefix = true
	case "/*": // a glob in other controllers
		r.StringPrefix = true
		if !usesRegex {
			r.Path += "/"
		}
	case restOptional, "(.*)", ".*":
		r.StringPrefix = true
	default:
		r.Path = text
	}
	return rest
}

var numberedGroup = lazyregexp.New(`\$(\d)`)

// applyRewrite replaces the whole path, as nginx does.
func (r *routeRule) applyRewrite(text, rest, target string) {
	prefix, keepsRest := strings.CutSuffix(target, fmt.Sprintf("/$%d", strings.Count(rest, "(")))
	replacesSegments := rest == restAtSegment || rest == restAtSlash || text == restOptional
	if replacesSegments && keepsRest && !strings.ContainsAny(prefix, "$?") {
		r.Rewrite = cmp.Or(prefix, "/")
		return
	}
	replacement := numberedGroup.ReplaceAllString(target, "$${$1}")
	pattern := ingress.Pattern{Regexp: rewriteRegexp(text), Replacement: replacement}
	if !strings.HasPrefix(target, "/") {
		r.err = cmp.Or(r.err, errors.New("rewrite-target must be a path"))
	}
	r.RewritePatterns = []ingress.Pattern{pattern}
}

// rewriteRegexp matches the whole of each path that starts with a match of an Ingress path.
func rewriteRegexp(path string) string { return "(?i)^" + path + ".*" }
