// Package update decides how a service's tasks are brought to its newest
// revision: which slots are replaced now, and when the update has failed or
// is complete.
//
// It is pure, and what it knows of an update under way it reads from the
// service's UpdateStatus and the slots' tasks, so that a new leader goes on
// where the last one was.
package update

import (
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// DefaultMonitor is how long a replaced task is watched for failure.
const DefaultMonitor = converge.DefaultMonitor

// Slot is a place of the service as an update sees it.
type Slot struct {
	// Dirty: the slot has to be replaced, and nothing replaces it yet.
	Dirty bool
	// Idle: no task of the slot runs, or what runs is about to be replaced already, by
	// the update before this one, say. So replacing it takes nothing more out of service.
	Idle bool
	// Urgent: the slot is replaced whatever the parallelism is.
	Urgent bool
	// Last: the slot's task asks to be replaced after the others, as the primary of a database does.
	Last bool
	// AwaitsMounts: the slot of a CSI driver is not finished, although its new task runs.
	AwaitsMounts bool
	// Made are the tasks that this update put here, oldest first. They are of
	// the service's revision and took the place of one that was outdated.
	Made []*state.Task
}

// Step is what to do now.
type Step struct {
	Replace  []int               // indexes of slots
	Status   *swarm.UpdateStatus // nil: stays as it is
	Rollback bool                // put the previous spec in place
	Due      time.Time           // when time alone calls for another look; zero: never
	// FailedTask is the ID of the task whose failure has led to Status, or "".
	FailedTask string
}

// Config returns the settings under which the service is being updated, with
// defaults filled in.
func Config(s *state.Service) swarm.UpdateConfig {
	given := s.Spec.UpdateConfig
	defaultAction := swarm.UpdateFailureActionRollback
	if isRollback(s) {
		given = s.Spec.RollbackConfig
		defaultAction = swarm.UpdateFailureActionPause
	}
	c := swarm.UpdateConfig{Parallelism: 1}
	if given != nil {
		c = *given
	}
	if c.FailureAction == "" {
		c.FailureAction = defaultAction
	}
	if c.Order == "" {
		c.Order = defaultOrder(s)
	}
	if c.Monitor == 0 {
		c.Monitor = DefaultMonitor
	}
	if s.Scheduling != nil && s.Scheduling.Recreate {
		c.Order, c.Parallelism = swarm.UpdateOrderStopFirst, 0
	}
	return c
}

// defaultOrder is stop-first, unless PrefersOverlap lets a slot do better. But a rollback that restores files also replaces the tasks that
// the update had kept serving, and must not interrupt what that update would not have.
func defaultOrder(s *state.Service) string {
	startsFirst := s.Spec.UpdateConfig != nil && s.Spec.UpdateConfig.Order == swarm.UpdateOrderStartFirst
	hadTwoSets := s.Rollout != nil && s.Rollout.Phase == rollout.Aborted
	keptServing := startsFirst || hadTwoSets
	if keptServing && len(stackspec.RestoredFiles(&s.Spec)) > 0 {
		return swarm.UpdateOrderStartFirst
	}
	return swarm.UpdateOrderStopFirst
}

const warningSeparator = "; warning: "

// WithWarnings appends warnings to the message of a rollback. They remain when it completes.
func WithWarnings(message string, warnings []string) string {
	return strings.Join(append([]string{message}, warnings...), warningSeparator)
}

// WarningsIn returns what WithWarnings has appended to a message.
func WarningsIn(message string) []string { return strings.Split(message, warningSeparator)[1:] }

// scaledConfig is Config with a percentage applied to the current number of slots.
func scaledConfig(s *state.Service, slots int) swarm.UpdateConfig {
	c, policy := Config(s), s.Scheduling
	if policy == nil || policy.UpdatePercent == 0 || policy.Recreate || rollingBack(s) {
		return c
	}
	share := slots * policy.UpdatePercent
	if c.Order == swarm.UpdateOrderStartFirst || s.Spec.Mode.Global != nil {
		share += 99
	}
	c.Parallelism = uint64(max(share/100, 1)) //nolint:gosec // positive
	return c
}

// Active reports whether an update or rollback of the service is under way.
func Active(s *state.Service) bool {
	return s.UpdateStatus != nil &&
		(s.UpdateStatus.State == swarm.UpdateStateUpdating || s.UpdateStatus.State == swarm.UpdateStateRollbackStarted)
}

// Aborted reports whether the update status is that of an aborted canary or blue-green update.
func Aborted(s *state.Service) bool {
	r, u := s.Rollout, s.UpdateStatus
	return r != nil && r.Phase == rollout.Aborted && u != nil && u.StartedAt != nil && u.StartedAt.Equal(r.StartedAt)
}

func rollingBack(s *state.Service) bool {
	return s.UpdateStatus != nil && s.UpdateStatus.State == swarm.UpdateStateRollbackStarted
}

func isRollback(s *state.Service) bool {
	return rollingBack(s) || s.UpdateStatus != nil && s.UpdateStatus.State == swarm.UpdateStateRollbackPaused
}

// Paused reports whether an update or rollback of the service has stopped at a failure.
func Paused(s *state.Service) bool {
	return s.UpdateStatus != nil &&
		(s.UpdateStatus.State == swarm.UpdateStatePaused || s.UpdateStatus.State == swarm.UpdateStateRollbackPaused)
}

// Next returns the next step of the service's update. A paused update takes
// none: it waits for a new spec.
func Next(s *state.Service, slots []Slot, now time.Time) Step {
	p := survey(slots, scaledConfig(s, len(slots)), retriesOf(s), state.RunsOnce(&s.Spec) || converge.Periodic(&s.Spec), s.UpdateResumed, now)
	switch {
	case Paused(s):
		return Step{}
	case !Active(s) && p.dirty == 0:
		return Step{}
	case !Active(s):
		step := p.advance(slots)
		step.Status = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating, StartedAt: &now, Message: "update in progress"}
		return step
	case p.tooManyFailures():
		return fail(s, p.failed, p.config.FailureAction)
	case p.dirty == 0 && p.inFlight == 0:
		return finish(s, p, now)
	}
	return p.advance(slots)
}

// progress is what has become of an update so far.
type progress struct {
	config                         swarm.UpdateConfig
	dirty, made, inFlight, resting int
	failures                       int
	failed                         *state.Task // one of those failures
	last                           time.Time   // when the last slot was through
	rested                         time.Time   // when the next delay ends
}

func survey(slots []Slot, c swarm.UpdateConfig, retries uint64, once bool, resumed, now time.Time) progress {
	p := progress{config: c}
	for _, s := range slots {
		if s.Dirty {
			p.dirty++
		}
		if len(s.Made) == 0 {
			continue
		}
		p.made++
		made := withoutRetried(s.Made, retries)
		if t := firstFailure(made, c.Monitor, once); t != nil && !since(t).Before(resumed) {
			p.failures++
			p.failed = t
		}
		through, ok := whenThrough(made)
		if !ok || s.AwaitsMounts {
			p.inFlight++
			continue
		}
		if retries > 0 && made[len(made)-1].Restarts.Count > 0 {
			through = through.Add(c.Monitor) // it has failed before, so it must prove stable first
		}
		p.recordUpdated(through, now)
	}
	return p
}

// describeFailed adds the cause for a task that is still running, whose status loses it once the task is stopped.
func describeFailed(t *state.Task) string {
	if t.MissedPortCheck() {
		return t.ID + " (" + t.Status.Message + ")"
	}
	return t.ID
}

// recordUpdated records a slot whose update finished at the given time, and the delay that follows it.
func (p *progress) recordUpdated(at, now time.Time) {
	if at.After(p.last) {
		p.last = at
	}
	if rested := at.Add(p.config.Delay); rested.After(now) {
		p.resting++
		if p.rested.IsZero() || rested.Before(p.rested) {
			p.rested = rested
		}
	}
}

// whenThrough is when a task of the update last came to run, or ended. The
// slot's worker goes on to another slot then, after the delay. It stays with one
// whose task was called off before it ran, as its node was drained, say, and
// has a successor: also where its worker had started it before it heard so.
func whenThrough(made []*state.Task) (at time.Time, ok bool) {
	for i, t := range made {
		stops := t.Status.State == taskstate.Running && t.Desired > taskstate.Complete
		calledOff := stops || t.Status.State == taskstate.Shutdown || t.Status.State >= taskstate.Remove
		if calledOff && t.StartAfter.IsZero() && i < len(made)-1 {
			continue
		}
		if t.Status.State.Terminal() || t.Status.Available() {
			if seen := readySince(t); !ok || seen.After(at) {
				at = seen
			}
			ok = true
		}
	}
	return at, ok
}

// readySince is since, or when a running task was first seen to be ready if that was
// noticeably later, as it is with a readiness probe.
func readySince(t *state.Task) time.Time {
	if at := since(t); t.Status.State != taskstate.Running || t.StartAfter.Sub(at) < time.Second {
		return at
	}
	return t.StartAfter
}

// firstFailure: to end well is no failure of what runs once.
func firstFailure(made []*state.Task, monitor time.Duration, once bool) *state.Task {
	for _, t := range made {
		if once && t.Status.State == taskstate.Complete {
			continue
		}
		if t.MissedPortCheck() {
			return t
		}
		switch t.Status.State {
		case taskstate.Rejected:
			return t
		case taskstate.Failed, taskstate.Complete:
			// StartAfter is set when a task of an update is seen to run.
			wasNeverHealthy := t.StartAfter.IsZero() || t.Status.Provisional
			if wasNeverHealthy || since(t).Sub(t.StartAfter) < monitor || t.Status.CrashLoop {
				return t
			}
		default:
		}
	}
	return nil
}

// since is when t entered its state: by its worker's clock, as far as that
// agrees with the managers'.
func since(t *state.Task) time.Time {
	switch at := t.Status.At; {
	case at.Before(t.CreatedAt):
		return t.CreatedAt
	case at.After(t.UpdatedAt):
		return t.UpdatedAt
	default:
		return at
	}
}

func (p progress) tooManyFailures() bool {
	if p.failures == 0 || p.config.FailureAction == swarm.UpdateFailureActionContinue {
		return false
	}
	return float32(p.failures)/float32(p.made+p.dirty) > p.config.MaxFailureRatio
}

// advance gives dirty slots to the workers that are free. Idle ones come first:
// while there are any left, none that serves is touched. Those that ask to be last wait
// until the others are updated, even if a worker is free.
func (p progress) advance(slots []Slot) Step {
	step := Step{Due: p.rested}
	free := p.dirty
	if n := p.config.Parallelism; n > 0 {
		free = int(min(uint64(p.dirty), n-min(n, uint64(p.inFlight+p.resting)))) //nolint:gosec // at most dirty
	}
	othersRemain := p.inFlight+p.resting > 0 || slices.ContainsFunc(slots, func(s Slot) bool { return s.Dirty && !s.Last })
	for _, idle := range []bool{true, false} {
		for i, s := range slots {
			isHeld := s.Last && othersRemain
			hasTurn := !isHeld && len(step.Replace) < free
			if s.Dirty && s.Idle == idle && (s.Urgent || hasTurn) {
				step.Replace = append(step.Replace, i)
			}
		}
	}
	if p.dirty == 0 {
		step.Due = time.Time{}
	}
	return step
}

// finish closes the update once the last of its tasks has been watched.
func finish(s *state.Service, p progress, now time.Time) Step {
	watch := p.config.Monitor
	if p.config.Delay >= watch {
		watch = p.config.Delay + time.Second
	}
	if p.config.FailureAction == swarm.UpdateFailureActionContinue {
		watch = 0
	}
	if due := p.last.Add(watch); p.made > 0 && due.After(now) {
		return Step{Due: due}
	}
	status := *s.UpdateStatus
	status.State, status.Message = swarm.UpdateStateCompleted, "update completed"
	if rollingBack(s) {
		status.State, status.Message = swarm.UpdateStateRollbackCompleted, "rollback completed"
	}
	if Aborted(s) {
		status.Message += ": " + s.Rollout.String() // it completes before any client has seen the reason
	}
	status.Message = WithWarnings(status.Message, WarningsIn(s.UpdateStatus.Message))
	status.CompletedAt = &now
	return Step{Status: &status}
}

// PauseCause returns the message of a paused update in a form that can follow "was paused".
func PauseCause(status *swarm.UpdateStatus) string {
	if cause, hasPrefix := strings.CutPrefix(status.Message, "update paused"); hasPrefix {
		return cause
	}
	return ": " + status.Message
}

func fail(s *state.Service, failed *state.Task, action string) Step {
	cause := failureCause + describeFailed(failed)
	status := *s.UpdateStatus
	rollback := action == swarm.UpdateFailureActionRollback
	switch {
	case rollingBack(s):
		status.State, status.Message = swarm.UpdateStateRollbackPaused, "update paused"+cause
		if rollback {
			status.Message = "rollback paused" + cause
		}
		rollback = false
	case rollback && s.PreviousSpec != nil:
		status.State, status.Message = swarm.UpdateStateRollbackStarted, "update rolled back"+cause
	default: // without a previous spec there is nothing to go back to
		status.State, status.Message = swarm.UpdateStatePaused, "update paused"+cause
		rollback = false
	}
	return Step{Status: &status, Rollback: rollback, FailedTask: failed.ID}
}
