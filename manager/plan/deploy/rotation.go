package deploy

import (
	"cmp"
	"slices"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// withRotatedSecrets returns a revision with the values that "shoal secret set" has given its secrets since.
// After a failed deploy, a service returns to the version that it ran, because it may have rejected a newer one.
func withRotatedSecrets(v *state.View, r *state.StackRevision, isAutomatic bool) *state.StackRevision {
	restored := *r
	restored.Secrets = slices.Clone(r.Secrets)
	for i, id := range r.Secrets {
		restored.Secrets[i] = query.RotatedSecret(v, id)
	}
	restored.Spec.Services = slices.Clone(r.Spec.Services)
	for i := range restored.Spec.Services {
		s := &restored.Spec.Services[i]
		query.SecretValue.MapReferences(&s.ServiceSpec, func(id, name string) string {
			rotated := query.RotatedSecret(v, id)
			if isPinned := rotated != id && v.Secret(id).Spec.Name != name; isPinned {
				return id
			}
			if isAutomatic && rotated != id {
				return cmp.Or(secretBeforeDeploy(v, r.Stack, s.Name, name), rotated)
			}
			return rotated
		})
	}
	return &restored
}

// secretBeforeDeploy returns the ID of the version of a secret that a service had before the last deploy of its stack, or "".
func secretBeforeDeploy(v *state.View, stack, service, name string) string {
	s := v.ServiceByName(service)
	if s == nil {
		return ""
	}
	spec := &s.Spec
	if s.Revision == v.Stack(stack).Revision && s.PreviousSpec != nil {
		spec = s.PreviousSpec
	}
	for _, ref := range query.Deref(spec.TaskTemplate.ContainerSpec).Secrets {
		if ref.SecretName == name {
			return ref.SecretID
		}
	}
	return ""
}
