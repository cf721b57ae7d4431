package confine

import (
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
)

func isRouteLabel(key string) bool {
	key = strings.ToLower(key)
	return key == ingress.Label || strings.HasPrefix(key, ingress.Label+".") || strings.HasPrefix(key, "traefik.")
}

// routes returns those that a user has asked for. A service without any keeps hidden ones, so that its updates get a verdict.
func (r *Rules) routes(s stackspec.Service) []ingress.Route {
	wanted, _, _ := query.WantedRoutes(r.view, asStored(s)) // it refuses the requests of an invalid one
	var served, hidden []ingress.Route
	for _, route := range wanted {
		host := r.hostFor(route.Host)
		switch {
		case route.Preview:
		case host != "":
			served = append(served, r.servedRoute(route, host))
		case route.Port != 0:
			hidden = append(hidden, hiddenRoute(route))
			if !route.Hidden && !r.clone.IsTemporary() {
				r.note(r.name(s.Name), "it has no route for %s", route.Host)
			}
		}
	}
	if len(served) > 0 {
		return served
	}
	return hidden
}

// hostFor returns the host at which the clone serves the routes of another, or "".
func (r *Rules) hostFor(host string) string {
	i := slices.IndexFunc(r.clone.Hosts, func(h stackspec.CloneHost) bool { return h.From == host || h.To == host })
	if i < 0 || !r.clone.IsPrepared {
		return ""
	}
	return r.clone.Hosts[i].To
}

// servedRoute puts a route behind the clone's login.
func (r *Rules) servedRoute(route ingress.Route, host string) ingress.Route {
	auth := route.ForwardAuth
	headers := route.AuthHeaders
	route = withoutReferences(route)
	if auth.Service != "" && r.isMember(auth.Service) {
		auth.Service = r.name(auth.Service)
		route.ForwardAuth = auth
		route.AuthHeaders = headers
	}
	route.Host = host
	route.Users = []string{r.clone.Login}
	return route.WithDefaultAccess()
}

// hiddenRoute keeps the host, because applications check it.
func hiddenRoute(route ingress.Route) ingress.Route {
	route = withoutReferences(route)
	route.Hidden = true
	route.Plaintext = true
	route.DNSChallenge = false
	return route
}

// withoutReferences removes what a route takes from other objects, and from its users.
func withoutReferences(route ingress.Route) ingress.Route {
	route.TLSSecret = ""
	route.KeySecret = ""
	route.ClientCA = ""
	route.BasicAuth = ""
	route.Users = nil
	route.ForwardAuth = ingress.AuthService{}
	route.AuthHeaders = nil
	route.AuthSignIn = ""
	route.ErrorPages = nil
	route.CanaryHeader = ingress.Header{}
	route.CanaryCookie = ingress.Header{}
	route.Use = nil
	route.Hidden = false
	return route
}
