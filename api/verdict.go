package api

import "time"

// Verdict is the leader's decision about the last update of a service. Scaling, restarts and rollbacks get none.
type Verdict struct {
	// Revision introduced the version, and Previous is the one that it replaced; 0: it is the first.
	Revision uint64
	Previous uint64 `json:",omitempty"`
	State    VerdictState
	// Reason and Message say why it has failed or regressed, or what delays a pending verdict.
	Reason  VerdictReason `json:",omitempty"`
	Message string        `json:",omitempty"`
	// Warning describes errors that do not fail the version, such as those that its predecessor had too.
	Warning string `json:",omitempty"`
	// RolledBack means that the service no longer has the version.
	RolledBack bool `json:",omitempty"`
	StartedAt  time.Time
	DecidedAt  time.Time `json:",omitzero"`
}

// VerdictState is the outcome of an update.
type VerdictState string

// The states of a verdict.
const (
	VerdictPending VerdictState = "pending"
	VerdictPassed  VerdictState = "passed"
	VerdictFailed  VerdictState = "failed"
	// VerdictRegressed follows VerdictPassed. The version stays until a user rolls it back, unless its update was automatic.
	VerdictRegressed VerdictState = "regressed"
)

// VerdictReason is what is wrong with a version.
type VerdictReason string

// The reasons of a verdict.
const (
	VerdictTaskFailed   VerdictReason = "task-failed"
	VerdictPortClosed   VerdictReason = "port-closed"
	VerdictServerErrors VerdictReason = "server-errors"
	VerdictNoResponse   VerdictReason = "no-response"
	VerdictCanaryLimit  VerdictReason = "canary-limit"
	// VerdictNotConverged means that its stack was rolled back before there was another reason.
	VerdictNotConverged VerdictReason = "not-converged"
)

// OfResponses reports whether the reason comes from comparing responses with those of the previous version.
func (r VerdictReason) OfResponses() bool { return r == VerdictServerErrors || r == VerdictNoResponse }

// Is reports whether v, which may be nil, has this state and is about the version that the service has now.
func (v *Verdict) Is(state VerdictState) bool { return v != nil && v.State == state && !v.RolledBack }

// InDoubt reports whether the version may be about to fail. v may be nil.
func (v *Verdict) InDoubt() bool { return v.Is(VerdictPending) && v.Reason != "" }
