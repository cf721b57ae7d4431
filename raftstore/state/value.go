package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// Secrets and configs are values: what a task receives as a file.

// valueByStack is the position of an index of secrets and configs.
const valueByStack = 1

// ValuesOf yields the ids of the secrets and configs that tasks of a spec
// receive, each once.
func ValuesOf(spec *swarm.ServiceSpec) iter.Seq[string] {
	return func(yield func(string) bool) {
		c := spec.TaskTemplate.ContainerSpec
		if c == nil {
			return
		}
		seen := map[string]bool{}
		again := func(id string) bool {
			old := seen[id]
			seen[id] = true
			return old || id == ""
		}
		for _, ref := range c.Secrets {
			if ref != nil && !again(ref.SecretID) && !yield(ref.SecretID) {
				return
			}
		}
		for _, ref := range c.Configs {
			if ref != nil && !again(ref.ConfigID) && !yield(ref.ConfigID) {
				return
			}
		}
	}
}

func valueKeys(spec *swarm.ServiceSpec, yield func(string)) {
	for id := range ValuesOf(spec) {
		yield(id)
	}
}
