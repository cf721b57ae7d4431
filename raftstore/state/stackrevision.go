package state

import (
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
)

// KindStackRevision is the kind of StackRevision.
const KindStackRevision Kind = "stackrevision"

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
	Author       string            `json:",omitempty"`
	Message      string            `json:",omitempty"`
	// Commit is that of the restored revision in a rollback.
	Commit stackspec.Commit `json:",omitzero"`
	// ReleaseRollback marks the rollback of a release. Those of 1.2.0 have no RollbackTo.
	ReleaseRollback bool `json:",omitempty"`
	// Chart is set if this is the revision of a release. The ReleaseContent with the same number is attached to it.
	Chart *appspec.Chart `json:",omitempty" level:"6"`
	// Inputs are secret. They are nil in a revision from Docker's API, a chart or an earlier release.
	Inputs *stackspec.Inputs `json:",omitempty" level:"6"`
	// FromStoredFiles is that of its deploy, unless that has changed no override.
	FromStoredFiles bool `json:",omitempty" level:"6"`
	// EndedAt is when it first got an Outcome.
	EndedAt time.Time `json:",omitzero" level:"6"`
	// Changes sums up what its deploy did. The difference to the previous revision also has what others did in between.
	Changes []string `json:",omitempty"`
}

// Kind implements Object.
func (*StackRevision) Kind() Kind { return KindStackRevision }

// Key implements Object.
func (r *StackRevision) Key() string { return RevisionKey(r.Stack, r.Number) }

func (r *StackRevision) meta() *swarm.Meta { return &r.Meta }

// Positions of the indexes in the table.
const (
	stackRevisionByValue = 0
)

func stackRevisionKind() kindSpec[*StackRevision] {
	return kindSpec[*StackRevision]{
		lowDisk: allowCreate,
		indexes: []index[*StackRevision]{
			newMultiIndex(func(r *StackRevision, yield func(string)) {
				for id := range r.Values() {
					yield(id)
				}
			}),
		},
	}
}

// StackRevision returns revision n of a stack, or nil.
func (v *View) StackRevision(stack string, n uint64) *StackRevision {
	return tableGet(v.tables.stackRevisions, RevisionKey(stack, n))
}

// StackRevisions yields the stored revisions of a stack, oldest first.
func (v *View) StackRevisions(stack string) iter.Seq[*StackRevision] {
	return tablePrefix(v.tables.stackRevisions, stack+"/")
}

// StackRevisionBefore returns the newest revision of a stack with a number below n, or nil. Numbers can have gaps.
func (v *View) StackRevisionBefore(stack string, n uint64) (found *StackRevision) {
	for r := range v.StackRevisions(stack) {
		if r.Number < n {
			found = r
		}
	}
	return found
}

// LastStackRevision returns the number of the newest revision of a stack, or 0.
func (v *View) LastStackRevision(stack string) (number uint64) {
	for r := range v.StackRevisions(stack) {
		number = r.Number
	}
	return number
}

// LastServiceRevision returns the highest revision number among the services of a stack, or 0.
func (v *View) LastServiceRevision(stack string) (number uint64) {
	for s := range v.ServicesOfStack(stack) {
		number = max(number, s.Revision)
	}
	return number
}

// StackRevisionsUsing yields the revisions of stacks that need the secret or
// config with this id to be brought back.
func (v *View) StackRevisionsUsing(valueID string) iter.Seq[*StackRevision] {
	return indexEqual(v.tables.stackRevisions.indexes[stackRevisionByValue], valueID)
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

// dropEmptyDependencies keeps the level 1 encoding. The API encodes an empty
// DependsOn, but level 1 managers omit it and would compute a different state hash.
func (r *StackRevision) dropEmptyDependencies() {
	r.Spec.Services = slices.Clone(r.Spec.Services)
	for i := range r.Spec.Services {
		if s := &r.Spec.Services[i]; len(s.DependsOn) == 0 {
			s.DependsOn = nil
		}
	}
}
