package assignment

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Held is what a worker was running when it started. A restored cluster adopts the tasks that its backup lacks.
type Held struct {
	Tasks []HeldTask `json:"tasks,omitempty"` // all that are not meant to stop
}

// HeldTask is a task with the worker's own status.
type HeldTask struct {
	Task
	SpecSum string `json:"specSum,omitempty"` // see Spec.Sum
	// Inactive is that of its Endpoint.
	Inactive bool `json:"inactive,omitempty"`
}

// Sum is equal for specs that create the same containers. It is "" for nil.
func (s *Spec) Sum() string {
	if s == nil {
		return ""
	}
	text, _ := json.Marshal(Spec{Task: s.Task, Run: s.Run, HostPorts: s.HostPorts}) // a spec has come as JSON, or goes as such
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}
