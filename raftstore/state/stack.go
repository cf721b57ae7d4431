package state

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// Stack says how far the last deploy of a stack has come. What belongs to it is
// said by the label stackspec.Label alone: a stack that only stock clients know
// has no such object.
type Stack struct {
	swarm.Meta
	Name string
	// Revision is what the stack is being brought to, or is; 0: nothing, all that
	// it has goes.
	Revision uint64          `json:",omitempty"`
	Phase    stackspec.Phase // what has become of that
	Message  string          `json:",omitempty"`
	Since    time.Time       `json:",omitzero"` // when the deploy, rollback or removal began
	// Atomic has a deploy that fails undone: the stack goes back to Fallback.
	Atomic   bool      `json:",omitempty"`
	Fallback uint64    `json:",omitempty"`
	Deadline time.Time `json:",omitzero"` // the deploy has failed after it; zero: it may take any time
	// Stopping are the services that were removed last while the stack is taken
	// apart: others go when their tasks have ended.
	Stopping []string `json:",omitempty"`
	Waits    string   `json:",omitempty"` // what keeps the rest from going; "": nothing
}

// Going reports whether the stack is being taken apart: it is removed, or its
// first deploy has failed and is undone.
func (s *Stack) Going() bool {
	return s.Phase == stackspec.Removing || s.Phase == stackspec.RollingBack && s.Revision == 0
}

// StackRevision is one accepted deploy of a stack, with all that is needed to
// bring it back.
type StackRevision struct {
	swarm.Meta
	Stack  string
	Number uint64
	// Spec has no data, and no credentials. References to secrets and configs have
	// the ids of the versions that they meant, references to networks their names.
	Spec stackspec.Spec
	// Secrets and Configs are the ids of the versions of those in Spec, in its order.
	Secrets []string `json:",omitempty"`
	Configs []string `json:",omitempty"`
	// RegistryAuth are the X-Registry-Auth values of services, by name. Secret.
	RegistryAuth map[string]string `json:",omitempty"`
	RollbackTo   uint64            `json:",omitempty"` // the revision that this one brings back; 0: none
	Outcome      stackspec.Phase   `json:",omitempty"` // what has become of it; "": another came before that was known
}

// Kind implements Object.
func (*Stack) Kind() Kind         { return KindStack }
func (*StackRevision) Kind() Kind { return KindStackRevision } // Kind implements Object.

// Key implements Object.
func (s *Stack) Key() string         { return s.Name }
func (r *StackRevision) Key() string { return RevisionKey(r.Stack, r.Number) } // Key implements Object.

func (s *Stack) meta() *swarm.Meta         { return &s.Meta }
func (r *StackRevision) meta() *swarm.Meta { return &r.Meta }
func (s *Stack) clone() Object             { d := *s; return &d }
func (r *StackRevision) clone() Object     { d := *r; return &d }

// Stack returns the stack with this name, nil if there is none or only stock
// clients know it.
func (v *View) Stack(name string) *Stack { return v.tables.stacks.get(name) }

// Stacks yields the stacks that have been deployed as such, by name.
func (v *View) Stacks() iter.Seq[*Stack] { return v.tables.stacks.prefix("") }

// StackNames are those of all stacks, whoever deployed them, sorted.
func (v *View) StackNames() []string {
	names := map[string]bool{}
	for s := range v.Stacks() {
		names[s.Name] = true
	}
	t := &v.tables
	for _, keys := range []iter.Seq[string]{
		t.services.indexes[serviceByStack].distinct(), t.networks.indexes[networkByStack].distinct(),
		t.secrets.indexes[valueByStack].distinct(), t.configs.indexes[valueByStack].distinct(),
	} {
		for name := range keys {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// StackRevision returns revision n of a stack, or nil.
func (v *View) StackRevision(stack string, n uint64) *StackRevision {
	return v.tables.stackRevisions.get(RevisionKey(stack, n))
}

// StackRevisions yields the stored revisions of a stack, oldest first.
func (v *View) StackRevisions(stack string) iter.Seq[*StackRevision] {
	return v.tables.stackRevisions.prefix(stack + "/")
}

// StackRevisionsUsing yields the revisions of stacks that need the secret or
// config with this id to be brought back.
func (v *View) StackRevisionsUsing(valueID string) iter.Seq[*StackRevision] {
	return v.tables.stackRevisions.indexes[stackRevisionByValue].equal(valueID)
}

// ServicesOfStack yields the services that belong to a stack.
func (v *View) ServicesOfStack(name string) iter.Seq[*Service] {
	return v.tables.services.indexes[serviceByStack].equal(name)
}

// NetworksOfStack yields the networks that belong to a stack.
func (v *View) NetworksOfStack(name string) iter.Seq[*Network] {
	return v.tables.networks.indexes[networkByStack].equal(name)
}

// SecretsOfStack yields the secrets that belong to a stack, every version.
func (v *View) SecretsOfStack(name string) iter.Seq[*Secret] {
	return v.tables.secrets.indexes[valueByStack].equal(name)
}

// ConfigsOfStack yields the configs that belong to a stack, every version.
func (v *View) ConfigsOfStack(name string) iter.Seq[*Config] {
	return v.tables.configs.indexes[valueByStack].equal(name)
}

// Values yields the ids of the secrets and configs that the revision needs, each
// once.
func (r *StackRevision) Values() iter.Seq[string] {
	return func(yield func(string) bool) {
		seen := map[string]bool{}
		for _, id := range slices.Concat(r.Secrets, r.Configs) {
			if !seen[id] && !yield(id) {
				return
			}
			seen[id] = true
		}
		for i := range r.Spec.Services {
			for id := range ValuesOf(&r.Spec.Services[i].ServiceSpec) {
				if !seen[id] && !yield(id) {
					return
				}
				seen[id] = true
			}
		}
	}
}

// stackOf is the stack that something with these labels belongs to.
func stackOf(a *swarm.Annotations) (string, bool) {
	name := a.Labels[stackspec.Label]
	return name, name != ""
}

func newStackRevisions() *table[*StackRevision] {
	return newTable(newMultiIndex(func(r *StackRevision, yield func(string)) {
		for id := range r.Values() {
			yield(id)
		}
	}))
}
