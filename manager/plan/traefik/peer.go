package traefik

import (
	"maps"
	"slices"

	"shoal/api/ingress"
	"shoal/internal/text/traefiklabel"
)

// DependsOnPeers reports whether a rule may match any host, or the labels name a middleware that other labels may define.
func DependsOnPeers(labels map[string]string) bool {
	middlewares := traefiklabel.Section(labels, "middlewares")
	var references []string
	for _, o := range traefiklabel.Section(labels, "routers") {
		if lacksHost(o["rule"]) {
			return true
		}
		references = append(references, options(o).list("middlewares")...)
	}
	for _, o := range traefiklabel.Section(labels, "services") {
		references = append(references, options(o).list("middlewares")...)
	}
	for _, o := range middlewares {
		references = append(references, options(o).list("chain.middlewares")...)
	}
	return slices.ContainsFunc(references, func(reference string) bool {
		name, provider := splitProvider(reference)
		return provider == "" && middlewares[name] == nil
	})
}

func lacksHost(rule string) bool {
	alternatives, _ := alternativesOf(rule) // Translate reports the error
	return slices.ContainsFunc(alternatives, func(alternative traefiklabel.Alternative) bool {
		var c candidate
		return c.applyRule(alternative) != nil && c.Host == ""
	})
}

// addPeerMiddlewares adds those that the service does not define. Traefik drops one that has two definitions.
func (t *translator) addPeerMiddlewares() {
	own := maps.Clone(t.middlewares)
	for _, peer := range t.Peers {
		for name, labels := range traefiklabel.Section(peer.Labels, "middlewares") {
			switch earlier, isDefined := t.middlewares[name]; {
			case own[name] != nil:
			case isDefined && !maps.Equal(earlier, labels):
				t.middlewares[name] = nil
			default:
				t.middlewares[name] = labels
			}
		}
	}
}

// peerCandidates returns the routers of the peers, without names. Other stacks are left alone, because
// their hosts are not for this one to refuse.
func (t *translator) peerCandidates() (others []candidate) {
	for _, peer := range t.Peers {
		for _, r := range peer.Routes {
			if r.Priority != 0 && r.Respond == 0 {
				others = append(others, candidate{Route: r, isHTTPOnly: r.TLS == ingress.TLSOff || r.AllowHTTP})
			}
		}
	}
	return others
}
