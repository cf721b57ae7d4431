package state

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// KindStack is the kind of Stack.
const KindStack Kind = "stack"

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
	Deadline time.Time `json:",omitzero"` // the deploy has failed after it; zero: when it stalls
	// Stopping are the services that were removed last while the stack is taken
	// apart: others go when their tasks have ended.
	Stopping []string `json:",omitempty"`
	Waits    string   `json:",omitempty"` // what keeps the rest from going; "": nothing
	// Protected are the earlier specs of the claims from which this deploy has removed a protection.
	Protected []volumespec.Claim `json:",omitempty"`
	// TrashVolumes names the claims and plain volumes that this removal has yet to move to the trash.
	TrashVolumes []string `json:",omitempty"`
	// DownBefore are the IDs of the services that this deploy or rollback has not changed, and that were down before it.
	DownBefore []string `json:",omitempty"`
	// Members are the services that its deploys have found or created. Nodes keep figures by service ID, so this is how
	// those of a renamed or removed service still count for the stack.
	Members []StackMember `json:",omitempty"`
	// Restore is set until a rollback with data has restored the volumes.
	Restore *DataRestore `json:",omitempty" level:"6"`
	// Rollback is set if Revision is a rollback, also that of a release.
	Rollback *RollbackReport `json:",omitempty" level:"6"`
}

// StackMember is a service that belongs to a stack, or did so recently.
type StackMember struct {
	ID, Name  string
	MissingAt time.Time `json:",omitzero"` // of the first deploy after which it no longer existed
}

// Kind implements Object.
func (*Stack) Kind() Kind { return KindStack }

// Key implements Object.
func (s *Stack) Key() string { return s.Name }

func (s *Stack) meta() *swarm.Meta { return &s.Meta }

func stackKind() kindSpec[*Stack] {
	return kindSpec[*Stack]{
		lowDisk: allowCreate,
	}
}

// Going reports whether the stack is being taken apart: it is removed, or its
// first deploy has failed and is undone.
func (s *Stack) Going() bool {
	return s.Phase == stackspec.Removing || s.Phase == stackspec.RollingBack && s.Revision == 0
}

// Stack returns the stack with this name, nil if there is none or only stock
// clients know it.
func (v *View) Stack(name string) *Stack { return tableGet(v.tables.stacks, name) }

// Stacks yields the stacks that have been deployed as such, by name.
func (v *View) Stacks() iter.Seq[*Stack] { return tablePrefix(v.tables.stacks, "") }

// StackNames are those of all stacks, whoever deployed them, sorted.
func (v *View) StackNames() []string {
	names := map[string]bool{}
	for s := range v.Stacks() {
		names[s.Name] = true
	}
	t := &v.tables
	for _, keys := range []iter.Seq[string]{
		indexDistinct(t.services.indexes[serviceByStack]), indexDistinct(t.networks.indexes[networkByStack]),
		indexDistinct(t.secrets.indexes[valueByStack]), indexDistinct(t.configs.indexes[valueByStack]),
	} {
		for name := range keys {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// HasStack reports whether a stack has been deployed, or has services.
func (v *View) HasStack(name string) bool {
	return v.Stack(name) != nil || first(v.ServicesOfStack(name)) != nil
}

// StackStopped reports whether a user has stopped a stack.
func (v *View) StackStopped(name string) bool {
	for s := range v.ServicesOfStack(name) {
		if s.Stopped {
			return true
		}
	}
	return false
}

// stackOf is the stack that something with these labels belongs to.
func stackOf(a *swarm.Annotations) (string, bool) {
	name := a.Labels[stackspec.Label]
	return name, name != ""
}
