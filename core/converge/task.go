package converge

import (
	"cmp"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/taskstate"
)

// Slot identifies a sequence of tasks that replace each other.
type Slot struct {
	Number int
	NodeID string // only for global services and global jobs
}

// Node is the condition of a task's node. The zero value is a healthy node.
type Node struct {
	Down        bool
	Unavailable bool // it accepts no new tasks
}

// NodeOf returns the condition of a node.
func NodeOf(state swarm.NodeState, availability swarm.NodeAvailability) Node {
	return Node{
		Down:        state == swarm.NodeStateDown,
		Unavailable: state != swarm.NodeStateReady || availability != swarm.NodeAvailabilityActive,
	}
}

// Task holds the fields of a task that affect convergence.
type Task struct {
	ID, NodeID           string
	Slot                 int
	State, Desired       taskstate.State
	Node                 Node
	Outdated             bool // it does not match the service's current spec
	Err, Message         string
	JobIteration         *swarm.Version
	CreatedAt, UpdatedAt time.Time
	// The API does not report restart counts, so only managers detect crash loops.
	Restarts      uint64
	QuickRestarts int
	// Brief means that it exited soon after it could start. Only managers know that.
	Brief bool
	// NotReady is why a running task fails its readiness probe.
	NotReady string
	// Reason classifies Message.
	Reason taskstate.Reason
}

// NotReadyPrefix starts the Status.Err of a running task that fails its readiness probe.
const NotReadyPrefix = "not ready: "

// ExtendedTaskOf converts a task from the API. The caller sets Node and Outdated.
func ExtendedTaskOf(t api.Task) *Task {
	task := TaskOf(t.Task)
	task.NotReady = t.NotReady
	switch t.RoutePort {
	case api.RoutePortWaiting:
		task.Reason = taskstate.ReasonPortClosed
	case api.RoutePortTimedOut:
		task.Reason = taskstate.ReasonPortTimeout
	}
	return task
}

// TaskOf is ExtendedTaskOf for Docker's type. It derives NotReady from the text of the status.
func TaskOf(t swarm.Task) *Task {
	// A state that this version does not know counts as new.
	state, _ := taskstate.Parse(string(t.Status.State))
	desired, _ := taskstate.Parse(string(t.DesiredState))
	notReady, found := strings.CutPrefix(t.Status.Err, NotReadyPrefix)
	if !found {
		notReady = ""
	}
	return &Task{
		ID: t.ID, NodeID: t.NodeID, Slot: t.Slot, State: state, Desired: desired,
		Err: t.Status.Err, Message: t.Status.Message, JobIteration: t.JobIteration,
		CreatedAt: t.CreatedAt, UpdatedAt: t.UpdatedAt, NotReady: notReady,
	}
}

// Wanted reports whether t has not been told to stop.
func (t *Task) Wanted() bool { return t.Desired <= taskstate.Complete }

// available reports whether t is meant to run, and is running and ready.
func (t *Task) available() bool {
	return t.Wanted() && t.State == taskstate.Running && t.NotReady == "" && !t.Node.Down
}

// WaitsFor returns what a starting task reports besides its state, such as the last result of a probe, or "".
func (t *Task) WaitsFor() string {
	if t.State != taskstate.Starting || t.Message == t.State.String() {
		return ""
	}
	return t.Message
}

// Exited reports whether t ended without being stopped.
func (t *Task) Exited() bool {
	return t.State == taskstate.Complete || t.State == taskstate.Failed || t.State == taskstate.Rejected
}

// Supersedes reports whether t represents its slot instead of old, which may be
// nil. Wanted tasks come first, then newer ones.
func (t *Task) Supersedes(old *Task) bool {
	if old == nil {
		return true
	}
	if t.Wanted() != old.Wanted() {
		return t.Wanted()
	}
	return cmp.Or(t.CreatedAt.Compare(old.CreatedAt), cmp.Compare(t.ID, old.ID)) > 0
}
