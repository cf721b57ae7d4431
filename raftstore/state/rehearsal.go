package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/stackspec"
)

// KindRehearsal is the kind of Rehearsal.
const KindRehearsal Kind = "rehearsal"

// Rehearsal is a deploy that waits for its test on a clone, and afterwards the record of that test.
type Rehearsal struct {
	swarm.Meta
	Status stackspec.Rehearsal
	// Request is secret, and nil once the rehearsal has ended.
	Request *stackspec.Deploy `json:",omitempty"`
	// Rights are those of a limited caller. They apply when the request is deployed.
	Rights *access.Rights `json:",omitempty"`
	// IsDryRun means that no deploy follows.
	IsDryRun bool `json:",omitempty"`
	// BaseRevision is that of the stack at the request.
	BaseRevision uint64 `json:",omitempty"`
}

// Kind implements Object.
func (*Rehearsal) Kind() Kind { return KindRehearsal }

// Key implements Object.
func (r *Rehearsal) Key() string { return r.Status.Stack + "/" + r.Status.ID }

func (r *Rehearsal) meta() *swarm.Meta { return &r.Meta }

func rehearsalKind() kindSpec[*Rehearsal] {
	return kindSpec[*Rehearsal]{level: CloneLevel, lowDisk: refuseCreate}
}

// IsActive reports whether r, which may be nil, has yet to end.
func (r *Rehearsal) IsActive() bool { return r != nil && r.Status.EndedAt.IsZero() }

// Rehearsal returns one rehearsal of a stack, or nil.
func (v *View) Rehearsal(stack, id string) *Rehearsal {
	return tableGet(v.tables.rehearsals, stack+"/"+id)
}

// Rehearsals yields the rehearsals of a stack, or of all stacks for "".
func (v *View) Rehearsals(stack string) iter.Seq[*Rehearsal] {
	if stack != "" {
		stack += "/"
	}
	return tablePrefix(v.tables.rehearsals, stack)
}

// IsRehearsing reports whether a deploy of a stack waits for its rehearsal.
func (v *View) IsRehearsing(stack string) bool {
	for r := range v.Rehearsals(stack) {
		if r.IsActive() && !r.IsDryRun {
			return true
		}
	}
	return false
}
