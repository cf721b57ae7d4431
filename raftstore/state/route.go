package state

import (
	"iter"

	"shoal/api/ingress"
)

// LevelRoutes is the feature level of routes and their certificates.
const LevelRoutes = 3

// Routed reports whether s, which may be nil, has routes.
func (s *Service) Routed() bool { return s != nil && len(s.ActiveRoutes) > 0 }

// OnMesh reports whether every node must be able to reach the tasks.
func (s *Service) OnMesh() bool { return s.Routed() || Publishes(&s.Spec) }

// ServicesRouted yields the services that have routes.
func (v *View) ServicesRouted() iter.Seq[*Service] { return v.ServicesOfHost("") }

// ServicesOfHost yields the services that have a route with this Host.
func (v *View) ServicesOfHost(host string) iter.Seq[*Service] {
	return v.tables.services.indexes[serviceByHost].equal(host)
}

// RouteSettings returns the settings for routes, with defaults.
func (v *View) RouteSettings() ingress.Settings {
	if c := v.Cluster(); c != nil {
		return c.Routing.WithDefaults()
	}
	return ingress.Settings{}.WithDefaults()
}

func serviceHosts(s *Service, yield func(string)) {
	if s.Routed() {
		yield("")
	}
	for _, r := range s.ActiveRoutes {
		yield(r.Host)
	}
}
