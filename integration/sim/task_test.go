package sim

import (
	"strings"
	"time"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// mood is how a machine treats its tasks.
type mood string

const (
	good    mood = ""
	hanging mood = "hang" // nothing gets on
	failing mood = "fail" // nothing starts
)

// Images that behave in other ways than to start and run.
const (
	imageGood    = "web:1"
	imageCrashes = "crash:1"   // it fails a while after its start
	imageMissing = "missing:1" // it cannot be pulled
	imageJob     = "job:1"     // it ends well
)

const (
	pullTime  = 300 * time.Millisecond
	startTime = 200 * time.Millisecond
	stopTime  = 200 * time.Millisecond
	crashTime = 6 * time.Second
	jobTime   = 3 * time.Second
	// withdrawTime is how long a worker waits to be told that nobody sends a task
	// anything new.
	withdrawTime = 10 * time.Second
)

// job is a task on a machine. Status is how far its container is.
type job struct {
	assignment.Task
	asked time.Time // when Desired became what it is
	due   time.Time // of the next step; zero: there is none
	lost  bool      // its container has ended without a word
	// misreported tasks were falsely reported as ended, which only their node can guard against.
	misreported bool
}

func (r *job) image() string {
	if r.Spec == nil || r.Spec.Task.ContainerSpec == nil {
		return imageGood
	}
	image, _, _ := strings.Cut(r.Spec.Task.ContainerSpec.Image, "@")
	return image
}

// next is the state that follows, and how long it takes to get there.
func (r *job) next(m mood) (next taskstate.State, after time.Duration) {
	s := r.Status.State
	switch {
	case s.Terminal():
		return s, 0
	case r.lost:
		return taskstate.Failed, stopTime
	case r.Desired > taskstate.Complete && s == taskstate.Running && len(r.Networks) > 0 && !r.Withdrawn:
		return taskstate.Shutdown, withdrawTime
	case r.Desired > taskstate.Complete:
		return taskstate.Shutdown, stopTime
	case m == hanging:
		return s, 0
	case s < taskstate.Preparing:
		return taskstate.Preparing, time.Millisecond
	case s == taskstate.Preparing && r.Hold, s == taskstate.Ready && r.Desired <= taskstate.Ready:
		return s, 0
	case s == taskstate.Preparing && r.image() == imageMissing, s == taskstate.Ready && m == failing:
		return taskstate.Rejected, pullTime
	case s == taskstate.Preparing:
		return taskstate.Ready, pullTime
	case s < taskstate.Running:
		return taskstate.Running, startTime
	case r.image() == imageCrashes:
		return taskstate.Failed, crashTime
	case r.image() == imageJob:
		return taskstate.Complete, jobTime
	}
	return s, 0
}

// plan says when the next step is due, after something has changed.
func (r *job) plan(now time.Time, m mood) {
	next, after := r.next(m)
	if next == r.Status.State {
		r.due = time.Time{}
		return
	}
	since := r.Status.At
	if r.Desired > taskstate.Complete {
		since = r.asked
	}
	if r.due = since.Add(after); r.due.Before(now) {
		r.due = now
	}
}

// step takes the next step if it is due.
func (r *job) step(now time.Time, m mood) bool {
	if r.due.IsZero() || r.due.After(now) {
		return false
	}
	next, _ := r.next(m)
	if next == r.Status.State {
		r.due = time.Time{}
		return false
	}
	r.Status = taskstate.Status{State: next, At: now, ContainerID: "c-" + r.ID}
	if next >= taskstate.Failed {
		r.Status.Err, r.Status.ExitCode = "simulated", 1
	}
	r.plan(now, m)
	return true
}
