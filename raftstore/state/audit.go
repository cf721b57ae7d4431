package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// KindAudit is the kind of Audit.
const KindAudit Kind = "audit"

// Audit says who changed what. It is written with the change that it tells of, in
// one update, and never changed; it holds names and no values.
type Audit struct {
	ID string // sorts by time
	swarm.Meta
	Who  string   // "uid 0", "client alice", "node ID"
	Call string   `json:",omitempty"` // of the API: "POST /services/create"
	What []string `json:",omitempty"` // "put service web"
}

// Kind implements Object.
func (*Audit) Kind() Kind { return KindAudit }

// Key implements Object.
func (a *Audit) Key() string { return a.ID }

func (a *Audit) meta() *swarm.Meta { return &a.Meta }

func auditKind() kindSpec[*Audit] {
	return kindSpec[*Audit]{
		level:   1,
		lowDisk: allowCreate,
	}
}

// Audits yields what was changed by whom, oldest first.
func (v *View) Audits() iter.Seq[*Audit] { return tablePrefix(v.tables.audits, "") }

// AuditCount is how many of them there are.
func (v *View) AuditCount() int { return v.tables.audits.rows.Len() }
