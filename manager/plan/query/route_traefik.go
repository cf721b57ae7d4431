package query

import (
	"maps"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/text/traefiklabel"
	"shoal/manager/plan/traefik"
	"shoal/raftstore/state"
)

// traefikRoutes returns the routes for Traefik's labels.
func traefikRoutes(v *state.View, s *state.Service, shared []ingress.SharedOptions) (routes []ingress.Route, warnings []string) {
	if !isExposed(v, s) {
		if HasTraefikRouters(s) {
			warnings = []string{"Traefik's routers get no routes, because services are not exposed by default: add the label traefik.enable=true"}
		}
		return nil, warnings
	}
	routes, warnings = traefik.Translate(traefikSource(v, s, shared))
	if hasRouters(s.Spec.Labels) && hasRouters(containerLabels(s)) {
		warnings = append(warnings, "the routers in the container's labels are ignored, because the service's labels have some: move them to deploy.labels")
	}
	return routes, warnings
}

func traefikSource(v *state.View, s *state.Service, shared []ingress.SharedOptions) traefik.Source {
	source := traefik.Source{Labels: traefikLabels(s), Stack: s.Spec.Labels[stackspec.Label], Shared: shared}
	if ports := Deref(s.Spec.EndpointSpec).Ports; len(ports) == 1 && ports[0].Protocol != swarm.PortConfigProtocolUDP {
		source.Port = uint16(ports[0].TargetPort)
	}
	if RoutesDependOnStack(s) {
		source.Peers = traefikPeers(v, s)
	}
	return source
}

func isExposed(v *state.View, s *state.Service) bool {
	return !v.RouteSettings().TraefikOptIn || traefiklabel.OptsIn(traefikLabels(s))
}

// traefikLabels returns the labels of a service, and those of its containers unless the service's have routers.
func traefikLabels(s *state.Service) map[string]string {
	if hasRouters(s.Spec.Labels) || !traefiklabel.Present(containerLabels(s)) {
		return s.Spec.Labels
	}
	labels := maps.Clone(containerLabels(s))
	maps.Copy(labels, s.Spec.Labels)
	return labels
}

// RouteLabels returns a new map with the labels from which s gets routes.
func RouteLabels(s *state.Service) map[string]string {
	labels := map[string]string{}
	for key, value := range traefikLabels(s) {
		_, isOfService := s.Spec.Labels[key]
		isOwn := isOfService && (key == ingress.Label || strings.HasPrefix(key, ingress.Label+"."))
		if isOwn || strings.HasPrefix(strings.ToLower(key), "traefik.") {
			labels[key] = value
		}
	}
	return labels
}

func containerLabels(s *state.Service) map[string]string {
	return Deref(s.Spec.TaskTemplate.ContainerSpec).Labels
}

func hasRouters(labels map[string]string) bool {
	return traefiklabel.Present(labels) && len(traefiklabel.Section(labels, "routers")) > 0
}

func traefikPeers(v *state.View, s *state.Service) (peers []traefik.Peer) {
	for other := range v.ServicesOfStack(s.Spec.Labels[stackspec.Label]) {
		labels := traefikLabels(other)
		isEnabled, _ := traefiklabel.Enabled(labels)
		if isEnabled && isExposed(v, other) && other.OneOff == nil && other.Spec.Name != s.Spec.Name {
			peers = append(peers, traefik.Peer{Labels: labels, Routes: other.ActiveRoutes})
		}
	}
	return peers
}

// HasTraefikRouters reports whether Traefik would route requests to a service.
func HasTraefikRouters(s *state.Service) bool {
	labels := traefikLabels(s)
	if !hasRouters(labels) {
		return false
	}
	isEnabled, _ := traefiklabel.Enabled(labels)
	return isEnabled
}

// RoutesDependOnStack reports whether the routes of a service may depend on those of the stack's other services.
func RoutesDependOnStack(s *state.Service) bool {
	return s.Spec.Labels[stackspec.Label] != "" && HasTraefikRouters(s) && traefik.DependsOnPeers(traefikLabels(s))
}
