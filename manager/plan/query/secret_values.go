package query

import (
	"strings"

	"shoal/raftstore/state"
)

// SecretValues returns the values of the secrets that the tasks of a revision are given, so
// that they can be hidden in those tasks' output. r may be nil.
func SecretValues(v *state.View, r *state.Revision) (values []string) {
	for _, ref := range Deref(Deref(r).Spec.TaskTemplate.ContainerSpec).Secrets {
		if s := v.Secret(ref.SecretID); s != nil {
			values = append(values, string(s.Spec.Data))
			values = append(values, assignedValues(string(s.Spec.Data))...)
		}
	}
	return values
}

// assignedValues returns the values of NAME=VALUE lines. Hiding short ones, such as a port, would garble the output.
func assignedValues(text string) (values []string) {
	const minBytes = 8
	for line := range strings.Lines(text) {
		_, value, _ := strings.Cut(line, "=")
		value = strings.Trim(strings.TrimSpace(value), `"'`)
		if len(value) >= minBytes {
			values = append(values, value)
		}
	}
	return values
}
