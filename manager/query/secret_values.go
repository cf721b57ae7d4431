package query

import "shoal/raftstore/state"

// SecretValues returns the values of the secrets that the tasks of a revision are given, so
// that they can be hidden in those tasks' output. r may be nil.
func SecretValues(v *state.View, r *state.Revision) (values []string) {
	for _, ref := range Deref(Deref(r).Spec.TaskTemplate.ContainerSpec).Secrets {
		if s := v.Secret(ref.SecretID); s != nil {
			values = append(values, string(s.Spec.Data))
		}
	}
	return values
}
