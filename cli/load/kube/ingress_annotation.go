package kube

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/internal/text/lazyregexp"
)

// annotate applies one annotation. An error means that the Ingress must not be served without it.
func (t *translator) annotate(o *object, r *ingress.Route, key string) (err error) {
	value := strings.TrimSpace(o.meta.Annotations[key])
	name, nginx := strings.CutPrefix(key, nginxPrefix)
	if !nginx || value == "" {
		return checkUnmapped(o, key, value)
	}
	switch name {
	case "rewrite-target", "use-regex", "ssl-redirect", "force-ssl-redirect", "auth-realm", "auth-secret": // applied with what they modify
	case "auth-type":
		r.BasicAuth, err = t.basicAuth(value, o.meta.Annotations[nginxPrefix+"auth-secret"])
	case "whitelist-source-range", "allowlist-source-range":
		for text := range strings.SplitSeq(value, ",") {
			subnet, invalid := netpolicy.ParseSubnet(strings.TrimSpace(text))
			r.Allow, err = append(r.Allow, subnet), cmp.Or(err, invalid)
		}
	case "backend-protocol":
		r.Protocol = ingress.Protocol(strings.NewReplacer("grpcs", "https", "grpc", "h2c").Replace(strings.ToLower(value)))
	case "affinity":
		r.Sticky = value == "cookie"
	case "proxy-body-size":
		r.MaxBody, err = units.RAMInBytes(value)
	case "proxy-read-timeout":
		r.Timeout, err = time.ParseDuration(strings.TrimSuffix(value, "s") + "s")
	case "proxy-request-buffering":
		r.Buffer = value == "on" && r.MaxBody <= ingress.MaxBufferBytes
	default:
		return t.annotateAccess(o, r, key, value)
	}
	return err
}

func (t *translator) basicAuth(kind, secret string) (string, error) {
	if kind != "basic" {
		return "", errors.New("only basic is supported")
	}
	names, err := t.routeSecrets(secret, func(data map[string][]byte) error {
		_, err := ingress.ParseUsers(data["auth"])
		return err
	}, "auth")
	return cmp.Or(names...), err
}

var (
	restrictingAnnotation = lazyregexp.New(`auth($|[^o]|oriz)|allow|whitelist|deny|block|blacklist|source-range|cidr|acl\b|oidc|jwt|client-c|verify-client|` +
		`snippet|middleware|plugin|filter|predicate|polic|security|waf|satisfy|passthrough|tls\.options|entrypoints|internal|private|` +
		`(permanent|temporal)-redirect|/actions\.|/conditions\.|/scheme=`)
	harmlessAnnotation = lazyregexp.New(`^[^=]*(cors|allow-http|ssl-policy|(helm\.sh|cert-manager\.io|checksum)/|auth-secret-type=auth-file$|` +
		`/scheme=internet-facing$|entrypoints=((web|websecure|https?),? *)+$)`)
	controllerAnnotation = lazyregexp.New(`ingress|nginx|haproxy|konghq|contour`)
)

// checkUnmapped judges the annotations of all other controllers by their names.
func checkUnmapped(o *object, key, value string) error {
	name := strings.ToLower(key) + "="
	switch {
	case value == "" || key == classAnnotation:
	case value != "false" && restrictingAnnotation.MatchString(name) && !harmlessAnnotation.MatchString(name+value):
		return errors.New("it may restrict access, and is not supported")
	case intendedAnnotation(key) != "": // checkMetadata names the right spelling
	case controllerAnnotation.MatchString(name):
		o.at("metadata.annotations").warn("no effect: %q", key)
	}
	return nil
}

func nginxValue(o *object, name, otherwise string) string {
	return cmp.Or(strings.TrimSpace(o.meta.Annotations[nginxPrefix+name]), otherwise)
}

func nginxList(o *object, name, otherwise string) []string {
	return strings.Fields(strings.ReplaceAll(nginxValue(o, name, otherwise), ",", " "))
}

// annotateAccess applies the annotations that decide who gets which response.
func (t *translator) annotateAccess(o *object, r *ingress.Route, key, value string) error {
	switch name := strings.TrimPrefix(key, nginxPrefix); name {
	case "auth-signin", "auth-response-headers", "limit-burst-multiplier", "permanent-redirect-code", "temporal-redirect-code",
		"cors-allow-origin", "cors-allow-methods", "cors-allow-headers", "cors-expose-headers", "cors-allow-credentials", "cors-max-age":
	case "auth-url":
		return t.externalAuth(o, r, value)
	case "enable-cors":
		if nginxFlag(o, name, false) {
			r.CORS = nginxCORS(o)
		}
	case "limit-rps":
		return limitRate(o, r, value, time.Second)
	case "limit-rpm":
		return limitRate(o, r, value, time.Minute)
	case "permanent-redirect":
		return redirectAll(r, value, nginxValue(o, name+"-code", "301"))
	case "temporal-redirect":
		return redirectAll(r, value, nginxValue(o, name+"-code", "302"))
	case "app-root":
		root := ingress.Pattern{Regexp: `^(https?://[^/]+)/(\?.*)?$`, Replacement: "${1}" + value, Code: http.StatusFound}
		r.RedirectPatterns = append(r.RedirectPatterns, root)
	default:
		return checkUnmapped(o, key, value)
	}
	return nil
}

var (
	serviceHost     = lazyregexp.New(`^([\w-]+)(\.[\w-]+\.svc(\..+)?)?$`)
	signInVariables = lazyregexp.New(`^(https?|\$scheme)://\$(http_)?host|[?&]rd=[^&]*$`)
)

func (t *translator) externalAuth(o *object, r *ingress.Route, address string) error {
	errForeign := errors.New("it must name a Service of these files, such as http://oauth2-proxy.default.svc.cluster.local/oauth2/auth")
	u, err := url.Parse(address)
	if err != nil || strings.Contains(address, "$") {
		return errForeign
	}
	parts := serviceHost.FindStringSubmatch(u.Hostname())
	port, _ := strconv.ParseInt(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]), 10, 32) // no Service has port 0
	if parts == nil {
		return errForeign
	}
	backends, err := t.routeBackends(parts[1], networkingv1.ServiceBackendPort{Number: int32(port)}, 1)
	if err != nil {
		return errForeign
	}
	r.ForwardAuth = ingress.AuthService{Service: backends[0].service.Name, Port: backends[0].port, Path: u.RequestURI()}
	r.AuthHeaders = nginxList(o, "auth-response-headers", "")
	// The proxy adds the parameter rd itself.
	r.AuthSignIn = signInVariables.ReplaceAllString(nginxValue(o, "auth-signin", ""), "")
	if strings.Contains(r.AuthSignIn, "$") {
		return errors.New("its auth-signin has a variable that is not supported")
	}
	return nil
}

// nginxCORS has the defaults of ingress-nginx. Browsers ignore its credentials for the origin *.
func nginxCORS(o *object) ingress.CORS {
	const headers = "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization"
	c := ingress.CORS{
		Origins: nginxList(o, "cors-allow-origin", "*"), Methods: nginxList(o, "cors-allow-methods", "GET,PUT,POST,DELETE,PATCH,OPTIONS"),
		Headers: nginxList(o, "cors-allow-headers", headers), ExposeHeaders: nginxList(o, "cors-expose-headers", ""),
	}
	c.Credentials = nginxFlag(o, "cors-allow-credentials", true) && !slices.Contains(c.Origins, "*")
	c.MaxAge, _ = time.ParseDuration(nginxValue(o, "cors-max-age", "1728000") + "s") // 0 leaves it to the browser
	return c
}

func limitRate(o *object, r *ingress.Route, value string, period time.Duration) error {
	requests, errRequests := strconv.Atoi(value)
	multiplier, errMultiplier := strconv.Atoi(nginxValue(o, "limit-burst-multiplier", "5"))
	switch {
	case errRequests != nil || errMultiplier != nil:
		return errors.New("it needs a number")
	case requests == 0:
	case r.RateLimit != ingress.Rate{}:
		return errors.New("a route has one rate limit: remove limit-rpm or limit-rps")
	default:
		r.RateLimit = ingress.Rate{Requests: requests, Period: period}
		r.Burst = requests * multiplier
		r.RateGroup = o.meta.Name // ingress-nginx has one zone for each Ingress
	}
	return nil
}

func redirectAll(r *ingress.Route, target, code string) error {
	status, err := strconv.Atoi(code)
	if err != nil {
		return fmt.Errorf("its code %.20q is not a number", code)
	}
	replacement := strings.ReplaceAll(target, "$request_uri", "${1}")
	r.RedirectPatterns = append(r.RedirectPatterns, ingress.Pattern{Regexp: `^https?://[^/]*(.*)`, Replacement: replacement, Code: status})
	return nil
}
