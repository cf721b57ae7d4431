package control

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func checkDNSProvider(v *state.View, r ingress.Route) error {
	if !r.NeedsDNSChallenge() || v.RouteSettings().DNS.Provider != "" {
		return nil
	}
	return errors.New(`its certificate needs a DNS provider: see "shoal route settings --help", use tls_secret, or set tls to internal or off`)
}

// checkAuthServices accepts a service that the routes had before, so that its absence blocks no other change.
func (a *admission) checkAuthServices() error {
	if a.InStack {
		return nil
	}
	added := slices.DeleteFunc(slices.Clone(a.ActiveRoutes), func(r ingress.Route) bool {
		return slices.ContainsFunc(query.Deref(a.old).ActiveRoutes, func(old ingress.Route) bool { return old.ForwardAuth == r.ForwardAuth })
	})
	return CheckAuthServices(a.view, &a.Service, added)
}

// CheckAuthServices refuses routes of s whose forward_auth leads nowhere. An optional one stays, and refuses all requests.
func CheckAuthServices(v *state.View, s *state.Service, routes []ingress.Route) error {
	for _, r := range routes {
		if err := query.CheckAuthService(v, s, r.ForwardAuth); err != nil && !r.Optional {
			return apierr.At(routeField(s), apierr.Invalid("invalid route %s: %v", r.Match(), err))
		}
	}
	return nil
}

// routeField returns the field to which an error in the routes of s is attributed.
func routeField(s *state.Service) string {
	if len(s.Routes) > 0 {
		return "Routes"
	}
	return "Labels"
}

func checkRoutable(v *state.View, s *state.Service) error {
	switch {
	case query.IsJob(s.Spec.Mode):
		return errors.New("a job receives no requests: use the mode replicated or global")
	case !state.Routable(&s.Spec):
		return fmt.Errorf("the proxy cannot reach the network %s: use an overlay network", s.Spec.TaskTemplate.Networks[0].Target)
	case v.Ingress() == nil:
		return errors.New(`there is no ingress network: create it with "shoal network create --ingress ingress"`)
	}
	return nil
}

func checkPortsFree(v *state.View, s *state.Service) error {
	publishers := []*state.Service{s}
	for _, port := range proxyPorts(v) {
		publishers = slices.AppendSeq(publishers, v.ServicesOfPort(swarm.PortConfigProtocolTCP, port))
	}
	for _, other := range publishers {
		if port := ProxyPortOf(v, other); port != 0 && (other == s || other.ID != s.ID) {
			return fmt.Errorf("service %s publishes port %d, which the ingress proxy needs: remove that port, "+
				`or move the proxy with "shoal route settings --http-port PORT --https-port PORT"`, other.Spec.Name, port)
		}
	}
	return nil
}

func checkUnique(v *state.View, s *state.Service, r ingress.Route, earlier []ingress.Route) error {
	switch {
	case slices.ContainsFunc(earlier, r.Duplicates):
		return errors.New("the service has it twice: remove one")
	case len(earlier) == ingress.MaxRoutes:
		return fmt.Errorf("a service has at most %d routes: use a wildcard", ingress.MaxRoutes)
	case r.Hidden:
		return nil
	}
	for other := range v.ServicesOfHost(r.Host) {
		isInSameStack := other.Spec.Labels[stackspec.Label] == s.Spec.Labels[stackspec.Label]
		isHandover := isInSameStack && other.Leaving != s.Leaving
		if other.ID != s.ID && !isHandover && slices.ContainsFunc(other.ActiveRoutes, r.Duplicates) {
			return fmt.Errorf("service %s has it already: use another host or path, give both a weight, "+
				"or deploy with --prune if that service was renamed", other.Spec.Name)
		}
	}
	return nil
}

func checkEncryption(v *state.View, s *state.Service, r ingress.Route) error {
	if query.Deref(v.Cluster()).Transport.Encrypts() {
		return nil
	}
	return checkEncryptedNetworks(v, s, r)
}

func checkEncryptedNetworks(v *state.View, s *state.Service, r ingress.Route) error {
	if r.Plaintext || r.Protocol == ingress.HTTPS || r.Port == 0 {
		return nil
	}
	if n := encryptedNetwork(v, s.Spec.TaskTemplate.Networks); n != nil {
		return fmt.Errorf("network %s is encrypted, but traffic from the proxies is not: set protocol to https, or plaintext to true", n.Spec.Name)
	}
	return nil
}

// checkRouteValues checks the secrets and configs of a route.
func checkRouteValues(v *state.View, r ingress.Route) error {
	for _, name := range r.Secrets() {
		if v.SecretByName(name) == nil {
			return fmt.Errorf(`secret %s does not exist: create it with "shoal secret create %[1]s FILE"`, name)
		}
	}
	if r.BasicAuth != "" {
		if _, err := ingress.ParseUsers(v.SecretByName(r.BasicAuth).Spec.Data); err != nil {
			return fmt.Errorf("secret %s: %w", r.BasicAuth, err)
		}
	}
	if err := cmp.Or(checkClientCA(v, r), checkErrorPages(v, r)); err != nil || r.TLSSecret == "" {
		return err
	}
	_, err := query.OwnCertificate(v, r)
	return err
}

// checkRoutesAfter refuses changes to a secret or config that would break a route.
func checkRoutesAfter(v *state.View, secretID string, changes []state.Change) error {
	if err := checkDNSSecretAfter(v, secretID, changes); err != nil {
		return err
	}
	for s := range query.RoutesUsing(v, secretID) {
		draft := state.NewDraft(v)
		if err := draft.Add(changes); err != nil {
			return err
		}
		for _, r := range s.ActiveRoutes {
			err := checkRouteValues(draft.View(), r)
			if err != nil && r.KeySecret != "" {
				err = fmt.Errorf("%w; to change the key, put it together with the certificate into %s, where it takes precedence", err, r.TLSSecret)
			}
			if err != nil {
				return apierr.Invalid("route %s of service %s cannot use the new value: %v", r.Match(), s.Spec.Name, err)
			}
		}
	}
	return nil
}

func checkClientCA(v *state.View, r ingress.Route) error {
	if r.ClientCA == "" {
		return nil
	}
	if _, err := ingress.ParseClientCAs(v.SecretByName(r.ClientCA).Spec.Data); err != nil {
		return fmt.Errorf("secret %s: %w", r.ClientCA, err)
	}
	return nil
}

func checkErrorPages(v *state.View, r ingress.Route) error {
	for _, name := range r.Configs() {
		switch config := v.ConfigByName(name); {
		case config == nil:
			return fmt.Errorf(`config %s does not exist: create it with "shoal config create %[1]s FILE"`, name)
		case len(config.Spec.Data) > ingress.MaxPageBytes:
			return fmt.Errorf("config %s is too large for an error page: keep it below %d KiB", name, ingress.MaxPageBytes>>10)
		}
	}
	return nil
}
