package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// CheckAuthService fails if the proxies cannot reach the service of a route's forward_auth. own, which may be nil,
// is the service of the route. It need not be in v.
func CheckAuthService(v *state.View, own *state.Service, auth ingress.AuthService) error {
	if auth.Service == "" {
		return nil
	}
	s := v.ServiceByName(auth.Service)
	if own != nil && strings.EqualFold(own.Spec.Name, auth.Service) {
		s = own
	}
	if s == nil {
		return fmt.Errorf("service %s of forward_auth does not exist: deploy it first, or correct the name", auth.Service)
	}
	if _, hasRoute := auth.Target(s.ActiveRoutes); hasRoute {
		return nil
	}
	return checkUnroutedGate(v, s, auth)
}

// NeedsAuthPort reports whether the proxies reach the service of a forward_auth without a route.
func NeedsAuthPort(v *state.View, gate *state.Service, auth ingress.AuthService) bool {
	_, hasRoute := auth.Target(gate.ActiveRoutes)
	return !hasRoute && checkUnroutedGate(v, gate, auth) == nil
}

func checkUnroutedGate(v *state.View, gate *state.Service, auth ingress.AuthService) error {
	isEncrypted := func(n swarm.NetworkAttachmentConfig) bool {
		network := v.Network(n.Target)
		return network != nil && network.Encrypted
	}
	switch {
	case IsJob(gate.Spec.Mode) || !state.Routable(&gate.Spec):
		return fmt.Errorf("the proxies cannot reach service %s of forward_auth: use a replicated or global service on an overlay network", auth.Service)
	case auth.Port == 0:
		return fmt.Errorf("forward_auth %s needs a port, because that service has no route: write %s:PORT", auth, auth.Service)
	case !Deref(v.Cluster()).Transport.Encrypts() && slices.ContainsFunc(gate.Spec.TaskTemplate.Networks, isEncrypted):
		return fmt.Errorf("service %s of forward_auth is on an encrypted network, but traffic from the proxies is not encrypted: "+
			"give it a route to that port with the protocol https, or with plaintext", auth.Service)
	}
	return nil
}

// AuthResponds reports whether the service of forward_auth can be reached, and has a task that is ready or would be woken.
func AuthResponds(v *state.View, auth ingress.AuthService) bool {
	s := v.ServiceByName(auth.Service)
	if s == nil || CheckAuthService(v, nil, auth) != nil {
		return false
	}
	hasTasks := false
	for t := range v.TasksOfService(s.ID) {
		if takesRequests(v, t) {
			return true
		}
		hasTasks = hasTasks || t.Desired < taskstate.Shutdown
	}
	return !hasTasks && s.WakesOnConnection()
}
