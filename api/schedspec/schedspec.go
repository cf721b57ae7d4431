// Package schedspec declares where a service's tasks may run, in which order they start
// and how many may be disrupted at once, beyond what Docker's service spec can express.
package schedspec

import (
	"reflect"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/constraint"
)

// Policy is a setting of a service: changing it replaces no task.
type Policy struct {
	// NodeAffinity adds to the placement constraints. A node must match one of the required
	// terms, if there are any.
	NodeAffinity []NodeTerm   `json:",omitempty"`
	Affinity     []Affinity   `json:",omitempty"`
	Tolerations  []Toleration `json:",omitempty"`
	Disruption   *Budget      `json:",omitempty"`

	// Ordered starts an ordinal only when the lower ones are ready, and removes the highest
	// first. It requires stable identities, as does Partition.
	Ordered bool `json:",omitempty"`
	// Partition keeps the ordinals below it on their revision during an update.
	Partition int `json:",omitempty"`
	// UpdateRetries is how often an update or a rollback lets a new task be restarted before
	// it counts as a failure. The update waits for the replacement.
	UpdateRetries int `json:",omitempty"`
	// UpdatePercent replaces the parallelism of updates with a share of the tasks. As in Kubernetes,
	// it is rounded down if replicas stop first, and otherwise up. It is at least one task.
	UpdatePercent int `json:",omitempty"`
	// Recreate stops all outdated tasks before a new one starts, whatever the order, the
	// parallelism and the disruption budget are.
	Recreate bool `json:",omitempty"`
	// ReplaceAfter is how long after the last heartbeat of its node a task is replaced at the earliest,
	// in nanoseconds. It gets no traffic while the node is down.
	ReplaceAfter time.Duration `json:",omitempty"`
	// Priority orders the tasks that wait for a node, highest first. No task is stopped to make room for another.
	Priority int `json:",omitempty"`
}

// MaxPriority limits Policy.Priority in both directions.
const MaxPriority = 1000

// The range of Policy.ReplaceAfter, and of the time after which a node is marked down.
const (
	MinOutage = 8 * time.Second
	MaxOutage = 24 * time.Hour
)

// IsZero reports whether p, which may be nil, sets nothing.
func (p *Policy) IsZero() bool {
	return p == nil || reflect.ValueOf(*p).IsZero()
}

// RequiredNodes returns the required terms of the node affinity. p may be nil, and must be valid.
func (p *Policy) RequiredNodes() (terms constraint.Terms) {
	if p == nil {
		return nil
	}
	for _, term := range p.NodeAffinity {
		if term.Weight == 0 {
			parsed, _ := constraint.Parse(term.Constraints)
			terms = append(terms, parsed)
		}
	}
	return terms
}

// NodeTerm matches the nodes that meet all of its constraints. Besides == and !=, a
// constraint may be "KEY in (A, B)", "KEY notin (A, B)", "KEY exists", "KEY !exists" or
// a comparison of integers with >, >=, < or <=.
type NodeTerm struct {
	Constraints []string
	Weight      int `json:",omitempty"` // 1 to 100 for a preference; 0: required
}

// String returns the term in the form of the flag --node-affinity.
func (t NodeTerm) String() string {
	text := strings.Join(t.Constraints, ";")
	if t.Weight > 0 {
		text += ";weight=" + strconv.Itoa(t.Weight)
	}
	return text
}

// Affinity places tasks near the tasks of other services, or apart from them.
type Affinity struct {
	// Services are names in the cluster, and may include the service itself.
	Services []string
	Apart    bool `json:",omitempty"`
	// Scope is a constraint key such as node.labels.zone. Nodes with the same value are near
	// each other. If it is empty, only the same node is near.
	Scope  string `json:",omitempty"`
	Weight int    `json:",omitempty"` // 1 to 100 for a preference; 0: required
}

// String returns the term in the form of the flag --affinity.
func (a Affinity) String() string {
	key := "near="
	if a.Apart {
		key = "apart="
	}
	text := key + strings.Join(a.Services, ","+key)
	if a.Scope != "" {
		text += ",scope=" + a.Scope
	}
	if a.Weight > 0 {
		text += ",weight=" + strconv.Itoa(a.Weight)
	}
	return text
}

// Effect is what a taint does to tasks that do not tolerate it.
type Effect string

// The effects.
const (
	NoSchedule       Effect = "no-schedule"
	PreferNoSchedule Effect = "prefer-no-schedule"
	NoExecute        Effect = "no-execute" // also evicts running tasks, within their budget
)

// Taint keeps tasks off a node.
type Taint struct {
	Key    string
	Value  string `json:",omitempty"`
	Effect Effect
}

// Toleration matches taints. An empty field matches anything.
type Toleration struct {
	Key    string `json:",omitempty"`
	Value  string `json:",omitempty"`
	Effect Effect `json:",omitempty"`
}

// Budget limits how many tasks drains, updates, rebalancing and taints may together make
// unavailable. Exactly one field is set, to a number or a percentage such as "25%".
type Budget struct {
	MaxUnavailable string `json:",omitempty"`
	MinAvailable   string `json:",omitempty"`
}
