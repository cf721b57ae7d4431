package rollout

import (
	"fmt"
	"slices"
	"time"
)

// Status is the state of a service's last canary or blue-green update. nil means none.
// While both sets of tasks run, the service's PreviousSpec is that of the old one.
type Status struct {
	// Strategy is the one that the update began with. Its defaults are filled in.
	Strategy Strategy
	Phase    Phase
	// Revision is the first revision of the new tasks. Scaling adds later ones.
	Revision uint64
	// Retired are revisions whose tasks get no traffic, and stop.
	Retired []uint64 `json:",omitempty"`
	// Step is an index of the canary's steps.
	Step int `json:",omitempty"`
	// Weight is the percentage of the traffic that the canary gets. It follows the step once its tasks are ready.
	Weight int `json:",omitempty"`
	// Approved switches a blue-green update, or ends the steps of a canary, once the new tasks are ready.
	Approved bool `json:",omitempty"`
	// Paused keeps the update at its step until it is resumed or promoted. It can still be aborted automatically.
	Paused bool `json:",omitempty"`
	// Reason says why it was paused or aborted.
	Reason    string `json:",omitempty"`
	StartedAt time.Time
	Since     time.Time // when the phase began or was resumed
}

// Phase is a stage of an update.
type Phase string

// The phases.
const (
	Starting  Phase = "starting"  // the new tasks of this step are not all ready
	Holding   Phase = "holding"   // the canary's requests are being measured
	Waiting   Phase = "waiting"   // for promotion
	Retaining Phase = "retaining" // the traffic has switched, and the old tasks still run
	Promoted  Phase = "promoted"  // a rolling update replaces any old tasks that are left
	Aborted   Phase = "aborted"
)

// Pending reports whether the update is neither promoted nor aborted yet.
func (s *Status) Pending() bool {
	return s != nil && (s.Phase == Starting || s.Phase == Holding || s.Phase == Waiting)
}

// TwoSets reports whether old and new tasks run side by side, so that an abort takes effect at once.
func (s *Status) TwoSets() bool { return s.Pending() || s != nil && s.Phase == Retaining }

// NeedsPromotion reports whether only a user can continue the update.
func (s *Status) NeedsPromotion() bool { return s.Pending() && (s.Paused || s.Phase == Waiting) }

// Role is what a task does in an update.
type Role int

// The roles.
const (
	Active    Role = iota // gets the traffic; every task outside such an update
	Candidate             // new, and gets only the canary's weight or the preview
	Retained              // old, and idle after the switch
	Retired
)

// RoleOf returns the role of the tasks of a revision.
func (s *Status) RoleOf(revision uint64) Role {
	switch {
	case s == nil:
	case slices.Contains(s.Retired, revision):
		return Retired
	case s.Pending() && revision >= s.Revision:
		return Candidate
	case s.Phase == Retaining && revision < s.Revision:
		return Retained
	}
	return Active
}

// StepWeight returns the weight that the current step of a canary asks for.
func (s *Status) StepWeight() int {
	return int(max(slices.Max(s.Strategy.Canary.Steps[:s.Step+1]), 0))
}

// NewTasks returns how many new tasks a service with this many replicas runs at the current step.
func (s *Status) NewTasks(replicas int) int {
	if s.Strategy.Canary == nil {
		return replicas
	}
	return (replicas*max(s.StepWeight(), 1) + 99) / 100
}

// RetainedUntil returns when the old tasks stop, in the phase Retaining.
func (s *Status) RetainedUntil() time.Time { return s.Since.Add(*s.Strategy.BlueGreen.Retain) }

// String describes the state in a phrase.
func (s *Status) String() string {
	if s == nil {
		return ""
	}
	subject := s.Strategy.Name() + " update"
	if c := s.Strategy.Canary; c != nil && s.Pending() {
		subject = fmt.Sprintf("canary at %d%% (step %d of %d)", s.Weight, s.Step+1, len(c.Steps))
	}
	switch {
	case s.Phase == Aborted:
		return subject + " aborted: " + s.Reason
	case s.Phase == Promoted:
		return subject + " promoted"
	case s.Phase == Retaining:
		return subject + " switched; the old tasks are retained until " + s.RetainedUntil().Format(time.RFC3339)
	case s.Paused:
		return subject + " is paused: " + s.Reason
	case s.Phase == Waiting:
		return subject + " is waiting for promotion"
	case s.Approved:
		return subject + " is promoted once its new tasks are ready"
	case s.Phase == Holding:
		return fmt.Sprintf("%s is being measured for at least %s", subject, s.Strategy.Canary.Hold)
	}
	return subject + " is starting new tasks"
}

// Enter returns s at the start of a phase.
func (s *Status) Enter(phase Phase, now time.Time) Status {
	next := *s
	next.Phase, next.Since, next.Paused, next.Reason = phase, now, false, ""
	return next
}

// AtStep returns a canary at the start of a step, or promoted if there is no such step.
func (s *Status) AtStep(step int, now time.Time) Status {
	next, steps := s.Enter(Starting, now), s.Strategy.Canary.Steps
	switch {
	case step >= len(steps):
		next.Phase, next.Weight = Promoted, 0
	case steps[step] == Manual:
		next.Phase, next.Step = Waiting, step
	default:
		next.Step = step
	}
	return next
}
