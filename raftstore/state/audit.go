package state

import (
	"cmp"
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/timeline"
)

// KindAudit is the kind of Audit.
const KindAudit Kind = "audit"

// Audit says who changed what. It is written with the change that it tells of, in
// one update; it holds names and no values. Only that of an attempt to access a container
// is ever changed, when the access succeeds.
type Audit struct {
	ID string // sorts by time
	swarm.Meta
	Who  string   // "uid 0", "client alice", "node ID"
	Call string   `json:",omitempty"` // of the API: "POST /services/create"
	What []string `json:",omitempty"` // "put service web"

	// Action is the sentence without its author: "scaled service web from 1 to 3 replicas".
	Action string `json:",omitempty"`
	// Topic is set if timelines show the record: those of Stacks, in which "" stands for the objects outside stacks.
	Topic   timeline.Kind `json:",omitempty"`
	Stacks  []string      `json:",omitempty"`
	Service string        `json:",omitempty"`
	// Revision and Commit are those of the StackRevision that the change has created, and outlast it.
	Revision uint64           `json:",omitempty"`
	Commit   stackspec.Commit `json:",omitzero"`
	// At is the time of an access to a container, which is recorded afterwards.
	At time.Time `json:",omitzero"`
}

// Time returns when it happened.
func (a *Audit) Time() time.Time { return cmp.Or(a.At, a.CreatedAt) }

// Kind implements Object.
func (*Audit) Kind() Kind { return KindAudit }

// Key implements Object.
func (a *Audit) Key() string { return a.ID }

func (a *Audit) meta() *swarm.Meta { return &a.Meta }

func auditKind() kindSpec[*Audit] {
	return kindSpec[*Audit]{
		lowDisk: allowCreate,
	}
}

// Audits yields what was changed by whom, oldest first.
func (v *View) Audits() iter.Seq[*Audit] { return tablePrefix(v.tables.audits, "") }

// AuditCount is how many of them there are.
func (v *View) AuditCount() int { return v.tables.audits.rows.Len() }
