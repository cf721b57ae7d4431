package query

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// RollbackTarget returns the revision that a rollback from another one restores, or 0.
//
// From a revision that did not converge, it is the last one that did, so a failed rollback is
// retried. Otherwise it is the last one that converged and differs. Revisions that a successful
// rollback has undone do not count, so repeated rollbacks go further back.
func RollbackTarget(v *state.View, stack string, from uint64) uint64 {
	current := cmp.Or(v.StackRevision(stack, from), &state.StackRevision{})
	var unverified uint64 // replaced before its outcome was known
	undoneAfter := from
	for _, r := range slices.Backward(slices.Collect(v.StackRevisions(stack))) {
		switch {
		case r.Number > undoneAfter:
		case r.Outcome == "" && !SameContent(v, r, current):
			unverified = cmp.Or(unverified, r.Number)
		case r.Outcome != stackspec.Deployed:
		case current.Outcome != stackspec.Deployed, r.Number != undoneAfter && !SameContent(v, r, current):
			return r.Number
		default:
			current, undoneAfter = r, cmp.Or(r.RollbackTo, r.Number)
		}
	}
	return unverified
}

// SameContent reports whether two revisions of a stack deploy the same.
func SameContent(v *state.View, a, b *state.StackRevision) bool {
	return a == b || state.SameJSON(contentOf(v, a), contentOf(v, b))
}

// contentOf leaves out restarts, autoscaling and restored files, and identifies secrets and configs by their data.
func contentOf(v *state.View, r *state.StackRevision) []stackspec.Service {
	services := slices.Clone(r.Spec.Services)
	for i := range services {
		s := &services[i]
		s.ServiceSpec = stackspec.WithOriginalSources(s.ServiceSpec)
		s.TaskTemplate.ForceUpdate = 0
		stored := state.Service{Spec: s.ServiceSpec, Autoscale: s.Autoscale}
		if stored.AutoscalePolicy().Applies() {
			s.Mode = swarm.ServiceMode{}
		}
		for _, k := range []ValueKind{SecretValue, ConfigValue} {
			k.MapReferences(&s.ServiceSpec, func(id, _ string) string { return k.digest(v, id) })
		}
		s.Routes = routesByContent(v, r, s)
		s.RouteOptions = nil
	}
	return services
}

// digest identifies a value by its data, or by its ID if that is gone. The versions of a generated secret
// are all the same to a rollback.
func (k ValueKind) digest(v *state.View, id string) string {
	if secret := v.Secret(id); k == SecretValue && secret.IsGenerated() {
		return secret.Spec.Name
	}
	if value := k.Get(v, id); value != nil && value.Spec.Data != nil {
		return fmt.Sprintf("%x", sha256.Sum256(value.Spec.Data))
	}
	return id
}

// routesByContent returns the routes and shared options of s with a digest for each secret and config of the revision.
func routesByContent(v *state.View, r *state.StackRevision, s *stackspec.Service) []ingress.Route {
	labeled, _ := ingress.FromLabels(s.Labels) // invalid labels are compared as text
	routes := slices.Concat(s.Routes, labeled)
	for _, shared := range s.RouteOptions {
		shared.Options.Host = shared.Name
		routes = append(routes, shared.Options)
	}
	for i := range routes {
		routes[i].MapConfigs(func(name string) string {
			at := slices.IndexFunc(r.Spec.Configs, func(config swarm.ConfigSpec) bool { return config.Name == name })
			if at < 0 || at >= len(r.Configs) {
				return name
			}
			return ConfigValue.digest(v, r.Configs[at])
		})
		routes[i].MapSecrets(func(name string) string {
			at := slices.IndexFunc(r.Spec.Secrets, func(secret swarm.SecretSpec) bool { return secret.Name == name })
			if at < 0 || at >= len(r.Secrets) {
				return name
			}
			return SecretValue.digest(v, r.Secrets[at])
		})
	}
	return routes
}
