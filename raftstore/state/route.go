package state

import (
	"iter"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
)

// Routing returns what a revision records of the routes of s.
func (s *Service) Routing() *RevisionRouting {
	return &RevisionRouting{Routes: s.Routes, Options: s.RouteOptions}
}

// RestoreRouting is the reverse of Routing. s must be a copy.
func (s *Service) RestoreRouting(r *RevisionRouting) {
	s.Routes = r.Routes
	s.RouteOptions = r.Options
}

// Maintenance returns the hosts that are in maintenance, sorted.
func (v *View) Maintenance() []ingress.Maintenance {
	if c := v.Cluster(); c != nil {
		return c.Maintenance
	}
	return nil
}

// InMaintenance reports whether the routes with this Host respond with 503.
func (v *View) InMaintenance(host string) bool {
	return slices.ContainsFunc(v.Maintenance(), func(m ingress.Maintenance) bool { return m.Host == host })
}

// Routed reports whether s, which may be nil, has routes.
func (s *Service) Routed() bool { return s != nil && len(s.ActiveRoutes) > 0 }

// Proxied reports whether the proxies connect to the tasks of s, which may be nil.
func (s *Service) Proxied() bool { return s != nil && len(s.ActiveRoutes)+len(s.AuthPorts) > 0 }

// MissedPortCheck reports whether t is a new task that has not listened on a port in time. It keeps running.
func (t *Task) MissedPortCheck() bool {
	return t.Desired <= taskstate.Complete && t.Status.State == taskstate.Starting && t.Status.Reason == taskstate.ReasonPortTimeout
}

// OnMesh reports whether every node must be able to reach the tasks.
func (s *Service) OnMesh() bool { return s.Proxied() || Publishes(&s.Spec) }

// ServicesRouted yields the services that have routes which the proxies serve.
func (v *View) ServicesRouted() iter.Seq[*Service] { return v.ServicesOfHost("") }

// HasRoutes reports whether any service has a route.
func (v *View) HasRoutes() bool { return first(v.ServicesRouted()) != nil }

// ServicesOfHost yields the services that have a route with this Host.
func (v *View) ServicesOfHost(host string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByHost], host)
}

// RouteSettings returns the settings for routes, with defaults.
func (v *View) RouteSettings() ingress.Settings {
	if c := v.Cluster(); c != nil {
		return c.Routing.WithDefaults()
	}
	return ingress.Settings{}.WithDefaults()
}

func serviceHosts(s *Service, yield func(string)) {
	if !ingress.AreServed(s.ActiveRoutes) {
		return
	}
	yield("")
	for _, r := range s.ActiveRoutes {
		yield(r.Host)
	}
}

// IngressNodes returns the nodes that run the proxy while there are routes.
func (v *View) IngressNodes() []*Node { return v.NodesMeeting(v.RouteSettings().Nodes) }

// NodesMeeting returns the nodes that meet valid placement constraints.
func (v *View) NodesMeeting(texts []string) []*Node {
	constraints, _ := constraint.Parse(texts)
	return slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *Node) bool { return !constraint.MatchAll(constraints, n.Facts()) })
}

// Routable reports whether tasks with this spec can join the mesh.
func Routable(spec *swarm.ServiceSpec) bool {
	networks := spec.TaskTemplate.Networks
	return len(networks) == 0 || !Isolated(networks[0].Target)
}

// Isolated reports whether a container on a network can have no further interface.
func Isolated(network string) bool { return network == "host" || network == "none" }

// HasTrustedWildcard reports whether a wildcard covers a host with a certificate that is not from the internal authority.
func (v *View) HasTrustedWildcard(host string) bool {
	wildcard := ingress.Wildcard(host)
	if wildcard == "" || wildcard == host {
		return false
	}
	c := v.Certificate(wildcard)
	isIssued := c != nil && c.Directory != ""
	isTrusted := func(r ingress.Route) bool {
		return r.Host == wildcard && (r.TLSSecret != "" || r.Managed() && isIssued)
	}
	for s := range v.ServicesOfHost(wildcard) {
		if slices.ContainsFunc(s.ActiveRoutes, isTrusted) {
			return true
		}
	}
	return false
}
