package traefik

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/internal/text/traefiklabel"
)

// Keys are in lower case, without "traefik.", and without the names of routers, services and middlewares.
const (
	// readKeys become routes, refuse their router, or choose what routes have anyway. Enabled reports TCP routers.
	readKeys = "enable docker swarm constraint-label tags tcp.services tcp.routers udp.services http.routers " +
		"http.services.middlewares http.services.loadbalancer.server.port http.services.loadbalancer.server.scheme"
	// ignoredRouterKeys and ignoredMiddlewareKeys restrict no access, so their routers are served without them.
	ignoredRouterKeys     = "observability"
	ignoredMiddlewareKeys = "ipallowlist.rejectstatuscode ipwhitelist.rejectstatuscode basicauth.realm ratelimit.sourcecriterion.ipstrategy " +
		"forwardauth.maxresponsebodysize forwardauth.headerfield forwardauth.tls.insecureskipverify " +
		"buffering.memrequestbodybytes buffering.maxresponsebodybytes buffering.memresponsebodybytes buffering.retryexpression " +
		"headers.hostsproxyheaders headers.sslproxyheaders redirectscheme.port"
	// lenientMiddlewareKeys are all that is read of the middlewares which refuse no other key.
	lenientMiddlewares    = "chain compress redirectscheme stripprefix stripprefixregex addprefix replacepath replacepathregex"
	lenientMiddlewareKeys = "middlewares scheme permanent prefixes prefix path regex replacement"
)

// remedies has the next step for some keys of a service's load balancer.
var remedies = map[string]string{ //nolint:gochecknoglobals // a constant table
	"healthcheck":    "give the service a healthcheck, which keeps requests from tasks that fail it",
	"passhostheader": "tasks get the Host of the request",
	"server":         "all requests go to the tasks of this service",
	"sticky":         "the proxy sets its own cookie",
}

// ignoredLabels returns a warning for each label that has no effect, unless its router gets one.
func ignoredLabels(labels map[string]string) (warnings []string) {
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		key, isForTraefik := strings.CutPrefix(strings.ToLower(label), "traefik.")
		if !isForTraefik || !isIgnored(withoutName(key), labels[label]) {
			continue
		}
		option, _, _ := strings.Cut(strings.TrimPrefix(withoutName(key), "http.services.loadbalancer."), ".")
		warnings = append(warnings, fmt.Sprintf("label %.120q is ignored: %s", label, cmp.Or(remedies[option], "shoal has no such option, so remove or correct it")))
	}
	hasDefaultRouter := len(traefiklabel.Section(labels, "routers")) == 0 && len(traefiklabel.Section(labels, "middlewares")) == 0 &&
		len(traefiklabel.Section(labels, "services")) > 0
	if hasDefaultRouter {
		warnings = append(warnings, "Traefik's default rule gets no route: add the label traefik.http.routers.NAME.rule")
	}
	return warnings
}

// checkSections refuses a list of middlewares in an unknown section, because it may have been meant to restrict a router.
func checkSections(labels map[string]string) error {
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		key, isForHTTP := strings.CutPrefix(strings.ToLower(label), "traefik.http.")
		if isForHTTP && !isAmong(key, "routers services middlewares") && strings.Contains(key, ".middleware") {
			return fmt.Errorf("the label %.120q is misspelled", label)
		}
	}
	return nil
}

func withoutName(key string) string {
	parts := strings.Split(key, ".")
	if len(parts) > 3 && parts[0] == "http" {
		parts = slices.Delete(parts, 2, 3)
	}
	return strings.Join(parts, ".")
}

func isIgnored(key, value string) bool {
	if rest, isMiddleware := strings.CutPrefix(key, "http.middlewares."); isMiddleware {
		_, option, hasOption := strings.Cut(rest, ".")
		isUnknown := hasOption && isAmong(rest, lenientMiddlewares) && !isAmong(option, lenientMiddlewareKeys)
		return isUnknown || isAmong(rest, ignoredMiddlewareKeys)
	}
	switch key {
	case "http.services.loadbalancer.sticky.cookie":
		return false
	case "http.services.loadbalancer.passhostheader":
		return !traefiklabel.IsTrue(value)
	}
	return !isAmong(key, readKeys) || isAmong(strings.TrimPrefix(key, "http.routers."), ignoredRouterKeys)
}
