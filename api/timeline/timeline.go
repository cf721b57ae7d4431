// Package timeline declares the history of stacks. Managers do not store it: they put it together from
// revisions, failures, scaling decisions, backups, problems and the audit log.
package timeline

import (
	"time"

	"shoal/api/stackspec"
)

// Path is the route of the timeline.
const Path = "/shoal/v1/history"

const (
	// Retention is how long failures and ended problems are kept.
	Retention = 7 * 24 * time.Hour
	// DefaultLimit bounds the entries of a response.
	DefaultLimit = 1000
	// MaxLimit is the highest Query.Limit.
	MaxLimit = 10000
)

// Kind is what an entry is about.
type Kind string

// The kinds. Clients must accept others.
const (
	Deploy    Kind = "deploy"    // a revision of a stack
	Rehearsal Kind = "rehearsal" // the test of a deploy on a clone
	Rollback  Kind = "rollback"  // of a stack or a service, also an automatic one
	Scale     Kind = "scale"     // by a user or the autoscaler
	Change    Kind = "change"    // any other change by a user
	Kill      Kind = "kill"      // for lack of memory, by a health check or by a user
	Failure   Kind = "failure"   // of a container or a deploy
	Job       Kind = "job"       // a run that failed or that a user started
	Backup    Kind = "backup"    // also one that failed, and a failed verification
	Volume    Kind = "volume"    // a restore, a move or a failover
	Problem   Kind = "problem"   // the only kind that can be ongoing
	Access    Kind = "access"    // exec, attach, cp and port-forward; only for admins
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{Deploy, Rehearsal, Rollback, Scale, Change, Kill, Failure, Job, Backup, Volume, Problem, Access}
}

// Severity says how bad an entry is. A problem has its own.
type Severity string

// The severities.
const (
	Info     Severity = "info"
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// Entry is something that has happened. Its texts are single lines without control characters.
type Entry struct {
	At time.Time
	// End is when a problem ended, or a deploy or a volume operation finished.
	End time.Time `json:",omitzero"`
	// Ongoing marks a problem that has not ended.
	Ongoing  bool `json:",omitempty"`
	Kind     Kind
	Severity Severity
	// Stack is empty for nodes, the cluster and services outside stacks.
	Stack   string `json:",omitempty"`
	Service string `json:",omitempty"`
	// Revision is that of the stack, for its deploys and rollbacks and their failures. It may no longer be stored.
	Revision uint64 `json:",omitempty"`
	// Author is the caller as the audit log names it, or stackspec.Automatic.
	Author string           `json:",omitempty"`
	Commit stackspec.Commit `json:",omitzero"`
	// Text is a sentence without a final period. It includes the author and the commit.
	Text string
	// Details are what a revision changes, the cause of a problem, or the steps of a rehearsal and the last output of its failure.
	Details []string `json:",omitempty"`
}

// Query selects entries. Empty fields select all.
type Query struct {
	Stack string
	// Since and Until select the entries that overlap the range.
	Since, Until time.Time
	Kinds        []Kind
	// Limit keeps the newest entries; 0: DefaultLimit.
	Limit int
}

// Timeline is the response to a Query.
type Timeline struct {
	Entries []Entry // oldest first
	// Gaps is empty if the range is complete.
	Gaps []Gap `json:",omitempty"`
}

// Gap says that entries may be missing before a time.
type Gap struct {
	Before time.Time
	// Reason is a clause such as "failures and ended problems are kept for 7 days".
	Reason string
}
