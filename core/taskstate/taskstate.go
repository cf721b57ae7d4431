// Package taskstate orders the states of a task's life and holds what a worker
// reports about it. Manager and worker both speak it, so it imports neither.
package taskstate

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

// State is how far a task has come. States are ordered: an observed state
// never goes back. The numbers are those of Docker Swarm and are stored in
// logs and snapshots: never reuse one.
type State uint16

// The states of a task, in order.
const (
	New       State = 0   // created by the orchestrator
	Pending   State = 64  // has its addresses and ports, waits for a node
	Assigned  State = 192 // has a node
	Accepted  State = 256 // the worker has seen it
	Preparing State = 320 // image, mounts and container are being made
	Ready     State = 384 // could start; as a desired state: wait before starting
	Starting  State = 448 // started, not yet healthy
	Running   State = 512
	Complete  State = 576 // exit code 0
	Shutdown  State = 640 // stopped because it was asked to
	Failed    State = 704 // ended badly after it had been started
	Rejected  State = 768 // could not be started at all
	Remove    State = 800 // desired only: stop it and forget it
	Orphaned  State = 832 // its node is gone for good
)

var names = map[State]swarm.TaskState{ //nolint:gochecknoglobals // a constant table
	New: swarm.TaskStateNew, Pending: swarm.TaskStatePending, Assigned: swarm.TaskStateAssigned,
	Accepted: swarm.TaskStateAccepted, Preparing: swarm.TaskStatePreparing, Ready: swarm.TaskStateReady,
	Starting: swarm.TaskStateStarting, Running: swarm.TaskStateRunning, Complete: swarm.TaskStateComplete,
	Shutdown: swarm.TaskStateShutdown, Failed: swarm.TaskStateFailed, Rejected: swarm.TaskStateRejected,
	Remove: swarm.TaskStateRemove, Orphaned: swarm.TaskStateOrphaned,
}

var byName = func() map[string]State { //nolint:gochecknoglobals // a constant table
	states := map[string]State{}
	for s, name := range names {
		states[string(name)] = s
	}
	return states
}()

// All returns every state, in order.
func All() []State {
	return []State{New, Pending, Assigned, Accepted, Preparing, Ready, Starting, Running, Complete, Shutdown, Failed, Rejected, Remove, Orphaned}
}

// Docker returns the state as Docker's API names it.
func (s State) Docker() swarm.TaskState {
	if name, ok := names[s]; ok {
		return name
	}
	return swarm.TaskState(fmt.Sprintf("state(%d)", uint16(s)))
}

func (s State) String() string { return string(s.Docker()) }

// Terminal reports whether a task observed in s has ended and will not move
// again by itself.
func (s State) Terminal() bool { return s > Running }

// Parse returns the state with Docker's name for it.
func Parse(name string) (State, error) {
	if s, ok := byName[name]; ok {
		return s, nil
	}
	return 0, fmt.Errorf("unknown task state %q", name)
}

// MarshalText writes the state by name.
func (s State) MarshalText() ([]byte, error) {
	name, ok := names[s]
	if !ok {
		return nil, fmt.Errorf("unknown task state %d", uint16(s))
	}
	return []byte(name), nil
}

// UnmarshalText reads the state by name; an unknown name is an error, so that
// a newer peer's state is never taken for another one.
func (s *State) UnmarshalText(text []byte) error {
	parsed, err := Parse(string(text))
	if err != nil {
		return err
	}
	*s = parsed
	return nil
}

// Status is what was last seen of a task. Up to Assigned the managers write
// it, from Accepted on the worker that has the task.
type Status struct {
	State State `json:"state"`
	// Reason classifies Message, Err and NotReady.
	Reason Reason `json:"reason,omitempty"`
	// Stopping means that the task has ended except for some of its containers. The status
	// then carries the outcome, which survives a restart of the daemon.
	Stopping bool `json:"stopping,omitempty"`
	// CrashLoop means that a pod has failed although its containers were restarted within the task.
	CrashLoop bool `json:"crashLoop,omitempty"`

	At          time.Time          `json:"at,omitzero"`           // when State was entered, by the writer's clock
	Message     string             `json:"message,omitempty"`     // what is being done, Swarm's wording
	Err         string             `json:"err,omitempty"`         // why it is stuck or ended badly
	ContainerID string             `json:"containerID,omitempty"` // the engine's id
	PID         int                `json:"pid,omitempty"`
	ExitCode    int                `json:"exitCode,omitempty"`
	Ports       []swarm.PortConfig `json:"ports,omitempty"` // host-mode ports as bound
	Addrs       []netip.Addr       `json:"addrs,omitempty"` // on the node's gateway network
	// NotReady is why a running task fails its readiness probe. It receives no new connections.
	NotReady string `json:"notReady,omitempty"`
	// Container names the init container or sidecar that the task waits for, or that has ended it.
	Container string `json:"container,omitempty"`
	// Restart is the last restart of a container within the task.
	Restart *Restart `json:"restart,omitempty"`
	// RouteGeneration is the service's last one whose ports the task has accepted connections on.
	RouteGeneration uint64 `json:"routeGeneration,omitempty"`
	// ClosedPort is a port of a route that the task was not kept waiting for, and that has not accepted a connection since.
	ClosedPort uint16 `json:"closedPort,omitempty"`
	// Provisional means that the task runs because of an early health check, which the engine's own has yet to confirm.
	// It stays set if the task fails or completes before that.
	Provisional bool `json:"provisional,omitempty"`
	// Anonymous has no effect.
	Anonymous *AnonymousData `json:"anonymous,omitempty"`
	// Response is what keeps a new task starting although it listens: an HTTP status, or -1 for none.
	Response int `json:"response,omitempty"`
	// OOMKills counts the processes that were killed for lack of memory while their container kept running.
	OOMKills int `json:"oomKills,omitempty"`
	// UpdateLast means that the task's readiness probe asks updates to replace it after the service's other tasks.
	UpdateLast bool `json:"updateLast,omitempty"`
	// Storage is where the task has data. The leader stores it in the records of the volumes, and not here.
	Storage *Storage `json:"storage,omitempty" level:"6"`
}

// Restart describes the end of a container that was started again within its task. It is immutable.
type Restart struct {
	Count     int    `json:"count"` // of all containers of the task, including this restart
	Container string `json:"container,omitempty"`
	Reason    Reason `json:"reason,omitempty"`
	ExitCode  int    `json:"exitCode,omitempty"`
	Err       string `json:"err,omitempty"`
	// History is set once the node has restarted the whole task, because no leader could replace it.
	History *History `json:"history,omitempty"`
}

// History is what the restart policy needs to know of the earlier restarts of a slot.
type History struct {
	Count  uint64      `json:"count,omitempty"`
	Recent []time.Time `json:"recent,omitempty"` // those inside the policy's window
	Quick  int         `json:"quick,omitempty"`  // failures in a row soon after the start
}

// History returns that of the slot if the task's node has added to it, or else nil.
func (s *Status) History() *History {
	if s.Restart == nil {
		return nil
	}
	return s.Restart.History
}

// Available reports whether the task is running and ready.
func (s *Status) Available() bool { return s.State == Running && s.NotReady == "" }

// HasContainer reports whether the status is about a container, which may be an init container or a sidecar.
func (s *Status) HasContainer() bool { return s.ContainerID != "" || s.Container != "" }
