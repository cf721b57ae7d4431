package stackspec

import "time"

// RehearsalResult is what a rehearsal has shown.
type RehearsalResult string

// The results. Only RehearsalPassed is followed by the deploy.
const (
	RehearsalPassed RehearsalResult = "passed"
	RehearsalFailed RehearsalResult = "failed"
	// RehearsalInconclusive means that the clone could not stand in for its source.
	RehearsalInconclusive RehearsalResult = "inconclusive"
	RehearsalCancelled    RehearsalResult = "cancelled"
)

// Rehearsal is the test of a deploy on a temporary clone of its stack.
type Rehearsal struct {
	ID, Stack string
	// Clone is the name of the temporary stack.
	Clone     string
	Author    string `json:",omitempty"`
	Commit    Commit `json:",omitzero"`
	StartedAt time.Time
	// Steps are sentences on what has been completed, and Activity says what is being done.
	Steps    []string `json:",omitempty"`
	Activity string   `json:",omitempty"`
	// Result is empty while the test runs. Message gives the reason unless it has passed.
	Result  RehearsalResult `json:",omitempty"`
	Message string          `json:",omitempty"`
	// Logs are those of the task at fault.
	Logs *TaskLogs `json:",omitempty"`
	// Outage is the longest time for which a route did not respond during the deploy to the clone, in nanoseconds.
	Outage time.Duration `json:",omitempty"`
	// EndedAt is set once the clone is removed, and Revision if the stack was then deployed.
	EndedAt  time.Time `json:",omitzero"`
	Revision uint64    `json:",omitempty"`
}

// Summary returns a clause such as "the rehearsal has failed: REASON".
func (r Rehearsal) Summary() string {
	switch r.Result {
	case "":
		return "the rehearsal is running"
	case RehearsalPassed:
		return "the rehearsal has passed"
	case RehearsalFailed:
		return "the rehearsal has failed: " + r.Message
	default:
		return "the rehearsal was " + string(r.Result) + ": " + r.Message
	}
}
