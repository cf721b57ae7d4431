// Package traefik translates Traefik's labels into routes that are never more open than the routers.
// What cannot be reproduced becomes a route that responds with 403, so that no broader route gets its requests.
package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"shoal/api/ingress"
	"shoal/internal/text/traefiklabel"
)

// Source is a service with labels.
type Source struct {
	Labels map[string]string
	Stack  string // may be ""
	Port   uint16 // for labels that name none; may be 0
	// Shared are the options that stand for the middlewares of other providers, such as NAME@file.
	Shared []ingress.SharedOptions
	// Peers are the stack's other services. They matter only if DependsOnPeers.
	Peers []Peer
	// DefaultsToHTTP treats a router that names neither an entry point nor TLS as one for HTTP.
	DefaultsToHTTP bool
}

// Peer is another service of the stack.
type Peer struct {
	Labels map[string]string // may define middlewares
	Routes []ingress.Route   // in effect; a rule without a host may outrank them
}

// options are the labels of one router, service or middleware.
type options map[string]string

type translator struct {
	Source
	services, middlewares map[string]map[string]string
	warnings              []string
	misspelling           error // refuses all routers
}

// candidate is one alternative of a router's rule.
type candidate struct {
	ingress.Route // has no Host if the rule names none
	router        string
	isHTTPOnly    bool
	toHTTPS       bool           // a middleware redirects HTTP
	isPrivate     bool           // it has no entry point that is known to be public
	entryPoints   []string       // none: all, or unknown
	hostPattern   *regexp.Regexp // limits a rule without a Host; may be nil
	err           error
}

// Translate returns canonical, optional routes for the HTTP routers, and a warning for each difference.
func Translate(source Source) (routes []ingress.Route, warnings []string) {
	t := &translator{
		Source: source, services: traefiklabel.Section(source.Labels, "services"), middlewares: traefiklabel.Section(source.Labels, "middlewares"),
	}
	isEnabled, warnings := traefiklabel.Enabled(source.Labels)
	if !isEnabled {
		return nil, nil
	}
	t.warnings = append(warnings, ignoredLabels(source.Labels)...)
	t.misspelling = checkSections(source.Labels)
	t.addPeerMiddlewares()
	routers := traefiklabel.Section(source.Labels, "routers")
	var candidates []candidate
	for _, name := range slices.Sorted(maps.Keys(routers)) {
		candidates = append(candidates, t.translateRouter(name, routers[name])...)
		if len(candidates) > 2*ingress.MaxRoutes { // one for HTTP and one for HTTPS
			return refuseHosts(routers)
		}
	}
	routes = t.combine(candidates)
	if len(routes) > ingress.MaxRoutes {
		return refuseHosts(routers)
	}
	return routes, t.warnings
}

// refuseHosts stands in for more routers than a service can have routes.
func refuseHosts(routers map[string]map[string]string) (routes []ingress.Route, warnings []string) {
	var rules strings.Builder
	for _, o := range routers {
		rules.WriteString(o["rule"] + ")")
	}
	for _, name := range traefiklabel.Hosts(rules.String()) {
		host, err := ingress.CanonicalHost(name)
		if err == nil && len(routes) < ingress.MaxRoutes {
			routes = append(routes, refusal(ingress.Route{Host: host, Priority: math.MaxInt32}))
		}
	}
	warning := "the hosts of Traefik's routers respond with 403, because a service can have only %d routes: merge rules, or use a wildcard route"
	return routes, []string{fmt.Sprintf(warning, ingress.MaxRoutes)}
}

func (t *translator) warn(router, format string, args ...any) {
	warning := fmt.Sprintf("Traefik router %.60q ", router) + fmt.Sprintf(format, args...)
	if !slices.Contains(t.warnings, warning) {
		t.warnings = append(t.warnings, warning)
	}
}

// list returns the items of a value with commas, or of the keys KEY[0], KEY[1] and so on.
func (o options) list(key string) (items []string) {
	// Indexes may have gaps, and a skipped middleware could be a restriction.
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(o)), func(other string) bool { return other != key && !strings.HasPrefix(other, key+"[") })
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	var values []string
	for _, name := range keys {
		values = append(values, o[name])
	}
	for item := range strings.SplitSeq(strings.Join(values, ","), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// isAmong reports whether a key is one of names, which spaces separate, or below one.
func isAmong(key, names string) bool {
	return slices.ContainsFunc(strings.Fields(names), func(name string) bool {
		return key == name || strings.HasPrefix(key, name+".") || strings.HasPrefix(key, name+"[")
	})
}

// checkKeys refuses a key that is neither one of known nor below one.
func (o options) checkKeys(known string) error {
	for _, key := range slices.Sorted(maps.Keys(o)) {
		if o[key] != "" && !isAmong(key, known) {
			return fmt.Errorf("option %.60q is not supported", key)
		}
	}
	return nil
}

func (t *translator) translateRouter(name string, o options) (candidates []candidate) {
	alternatives, errRule := alternativesOf(o["rule"])
	if len(alternatives) == 0 {
		t.warn(name, "gets no route: %v", errRule)
		return nil
	}
	base := candidate{
		router:   name,
		Optional: true,
	}
	base.err = cmp.Or(errRule, base.applyEntryPoints(o, t.DefaultsToHTTP), base.applyPriority(o), t.applyService(&base.Route, o), t.misspelling)
	chain := &chain{translator: t, candidate: &base}
	service, _ := t.serviceOf(o)
	middlewares := append(o.list("middlewares"), options(t.services[service]).list("middlewares")...)
	base.err = cmp.Or(chain.applyAll(middlewares), base.err)
	if base.RateLimit.Requests > 0 && len(alternatives) > 1 {
		base.RateGroup = cmp.Or(base.RateGroup, name)
	}
	for _, alternative := range alternatives {
		c := base
		c.err = cmp.Or(c.applyRule(alternative), c.err)
		c.setForwardedPrefix(chain.stripped)
		if c.err == nil {
			c.Route, c.err = c.Canonical()
		}
		candidates = append(candidates, c)
	}
	return candidates
}

// applyEntryPoints assumes HTTPS unless the router says otherwise, because entry points often have the TLS setting.
func (c *candidate) applyEntryPoints(o options, defaultsToHTTP bool) error {
	var hasHTTPS bool
	names := o.list("entrypoints")
	hasHTTP := defaultsToHTTP && len(names) == 0
	c.entryPoints = names
	for _, name := range names {
		switch strings.ToLower(name) {
		case "web", "http":
			hasHTTP = true
		case "websecure", "web-secure", "https":
			hasHTTPS = true
		}
	}
	if len(names) > 0 && !hasHTTP && !hasHTTPS {
		c.isPrivate = true
		return fmt.Errorf("its entry point %.60q may not be public", names[0])
	}
	hasTLS := traefiklabel.IsTrue(o["tls"]) || o["tls.certresolver"]+o["tls.domains[0].main"] != ""
	c.isHTTPOnly = hasHTTP && !hasHTTPS && !hasTLS
	if c.isHTTPOnly {
		c.TLS = ingress.TLSOff
	}
	if o["tls.options"] != "" {
		return errors.New("its tls.options may require client certificates, as the option client_ca does")
	}
	return o.checkKeys("rule rulesyntax service entrypoints tls priority middlewares observability")
}

// applyPriority has Traefik's default, the length of the rule.
func (c *candidate) applyPriority(o options) error {
	c.Priority = len(o["rule"])
	n, err := strconv.ParseInt(cmp.Or(o["priority"], "0"), 10, 32)
	if err != nil || n < 0 {
		return errors.New("its priority is not between 0 and 2147483647")
	}
	c.Priority = cmp.Or(int(n), c.Priority)
	return nil
}

// serviceOf returns the service that a router names, or else the only one.
func (t *translator) serviceOf(router options) (name, provider string) {
	name, provider = splitProvider(router["service"])
	if name == "" && len(t.services) == 1 {
		name = slices.Collect(maps.Keys(t.services))[0]
	}
	return name, provider
}

func (t *translator) applyService(r *ingress.Route, router options) error {
	name, provider := t.serviceOf(router)
	if name == "noop" && provider == "internal" { // for routers that only redirect
		r.Respond = http.StatusNotFound
		return nil
	}
	service, isDefined := t.services[name]
	if provider != "" || !isDefined && (name != "" || len(t.services) > 0) {
		return errors.New("it needs one service that these labels define")
	}
	port, err := strconv.ParseUint(cmp.Or(service["loadbalancer.server.port"], strconv.Itoa(int(t.Port))), 10, 16)
	if err != nil || port == 0 {
		return errors.New("it needs a port: add the label traefik.http.services.NAME.loadbalancer.server.port")
	}
	r.Port = uint16(port)
	r.Protocol = ingress.Protocol(service["loadbalancer.server.scheme"])
	r.Sticky = traefiklabel.IsTrue(service["loadbalancer.sticky.cookie"])
	for key := range service {
		r.Sticky = r.Sticky || strings.HasPrefix(key, "loadbalancer.sticky.cookie.")
	}
	return nil
}

// splitProvider returns no provider for the one that reads labels.
func splitProvider(reference string) (name, provider string) {
	name, provider, _ = strings.Cut(strings.ToLower(reference), "@")
	if provider == "docker" || provider == "swarm" {
		provider = ""
	}
	return name, provider
}
