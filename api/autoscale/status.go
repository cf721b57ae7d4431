package autoscale

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/docker/go-units"
)

// Status is the autoscaler of one service.
type Status struct {
	ServiceID string
	Service   string
	Policy    Policy
	FromLabel bool `json:",omitempty"`
	Replicas  int  // that the service should have now
	Running   int
	State     State
	Message   string `json:",omitempty"` // explains State
	Observation
	Shortfall  *Shortfall `json:",omitempty"`
	LastScaled time.Time  `json:",omitzero"`
	Warnings   []string   `json:",omitempty"` // about the effects of scaling
}

// State summarizes a [Status].
type State string

// The states.
const (
	Active   State = "active"
	Limited  State = "limited" // more replicas are needed than can be placed
	Failing  State = "failing" // a signal is unavailable, so the service does not shrink
	Sleeping State = "sleeping"
	Advising State = "advising"
	Paused   State = "paused"
	Stopped  State = "stopped"  // scaled to zero by hand
	Inactive State = "inactive" // mode is off, or the label is invalid
)

// Observation is the input and outcome of one evaluation.
type Observation struct {
	Signals     []Signal `json:",omitempty"`
	Recommended int      // the largest proposal, before any limit
	// Limit says why the outcome differs from Recommended, such as "max 10".
	Limit string `json:",omitempty"`
}

// Signal is one input of an evaluation.
type Signal struct {
	Source Source
	Name   string `json:",omitempty"` // the query or field of an external signal
	// Value and Target are comparable, and per replica unless the policy says "target".
	// Target is 0 for connections that only keep the service awake.
	Value, Target float64
	Unit          Unit `json:",omitempty"`
	Proposed      int  // replicas
	// Starting and Missing count the tasks that are warming up or have no sample.
	Starting, Missing int    `json:",omitempty"`
	Error             string `json:",omitempty"` // if set, Value is unknown or incomplete
}

// Unit is that of a [Signal]. Empty means a plain number.
type Unit string

// The units.
const (
	UnitPercent Unit = "percent"
	UnitCPUs    Unit = "cpus"
	UnitBytes   Unit = "bytes"
	UnitSeconds Unit = "seconds"
)

// String returns, for example, "cpu 93%/70%".
func (s Signal) String() string {
	text := s.Unit.format(s.Value)
	if s.Error != "" {
		text = "unknown"
	}
	if s.Target != 0 {
		text += "/" + s.Unit.format(s.Target)
	}
	return string(s.Source) + " " + text
}

func (u Unit) format(x float64) string {
	switch u { //nolint:exhaustive // CPUs are plain numbers
	case UnitPercent:
		return formatNumber(math.Round(x)) + "%"
	case UnitSeconds:
		return time.Duration(x * float64(time.Second)).Round(time.Millisecond).String()
	case UnitBytes:
		return units.BytesSize(x)
	}
	if math.Abs(x) < 1 {
		return fmt.Sprintf("%.2g", x)
	}
	return formatNumber(math.Round(x*100) / 100)
}

// Decision is one entry of a service's scaling history.
type Decision struct {
	At       time.Time
	Action   Action
	From, To int // replicas; equal if nothing changed
	Observation
	Message string `json:",omitempty"`
}

// Action is the kind of a [Decision].
type Action string

// The actions.
const (
	ActionScale     Action = "scale"
	ActionAdvise    Action = "advise" // To was not applied
	ActionSleep     Action = "sleep"
	ActionWake      Action = "wake"
	ActionManual    Action = "manual"
	ActionLimited   Action = "limited"   // a shortfall began or changed
	ActionFailing   Action = "failing"   // a signal became unavailable
	ActionRecovered Action = "recovered" // a shortfall or failure ended
)

// Shortfall is what the cluster lacks for the replicas that a service needs.
type Shortfall struct {
	Since       time.Time // when these amounts were recorded
	Replicas    int
	NanoCPUs    int64    `json:",omitempty"` // reserved by those replicas together
	MemoryBytes int64    `json:",omitempty"`
	Constraints []string `json:",omitempty"` // that a new node must meet
	Reason      string   // the most common reason why eligible nodes refuse a task
	// AtQuota means that a quota, which Reason names, refuses the replicas. No webhook is called.
	AtQuota bool `json:",omitempty"`
}

// String returns, for example, "needs 1.5 more CPUs for 3 replicas".
func (s *Shortfall) String() string {
	replicas := plural(float64(s.Replicas), "replica")
	if s.AtQuota {
		return fmt.Sprintf("needs %d more %s; %s", s.Replicas, replicas, s.Reason)
	}
	text := fmt.Sprintf("needs room for %d more %s (%s)", s.Replicas, replicas, s.Reason)
	switch cpus := float64(s.NanoCPUs) / 1e9; s.Reason {
	case "insufficient CPU":
		text = fmt.Sprintf("needs %s more %s for %d %s", formatNumber(cpus), plural(cpus, "CPU"), s.Replicas, replicas)
	case "max replicas per node limit exceed": // Swarm's wording
		text = fmt.Sprintf("needs more nodes for %d %s, because of the limit on replicas per node", s.Replicas, replicas)
	case "insufficient memory":
		text = fmt.Sprintf("needs %s more memory for %d %s", units.BytesSize(float64(s.MemoryBytes)), s.Replicas, replicas)
	}
	if len(s.Constraints) > 0 {
		text += "; constraints: " + strings.Join(s.Constraints, ", ")
	}
	return text
}

func plural(n float64, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// Notification is the body that a policy's webhook receives.
type Notification struct {
	ID        string // the same in every delivery of one shortfall
	ClusterID string
	ServiceID string
	Service   string
	Message   string
	Shortfall Shortfall
}
