package api

import (
	"time"
)

// Why explains the state of a task, a service or a node.
type Why struct {
	Kind         string // "task", "service", "stack", "node", "connection" or "route"
	ID, Name     string
	State        string
	DesiredState string
	Cause        string
	Evidence     []string
	Fix          string     // the smallest change that would help, Fixes[0]; "" if none is needed or known
	Fixes        []string   `json:",omitempty"` // the cheapest first
	RetryAt      *time.Time `json:",omitempty"` // when the next task of a crash loop starts
	Container    *Testimony `json:",omitempty"` // what the container tells that it is about
}

// Testimony is what a container, and the engine that has it, tell of an end.
type Testimony struct {
	Task    string    `json:",omitempty"` // whose container it is
	Output  []string  `json:",omitempty"` // its last lines
	Health  []Checkup `json:",omitempty"` // its last failed health checks, the oldest first
	OOM     bool      `json:",omitempty"` // the kernel has killed it, or a part of it, for lack of memory
	Missing []string  `json:",omitempty"` // what could not be told, and why
}

// Checkup is a health check that failed.
type Checkup struct {
	At       time.Time
	ExitCode int
	Output   string
	Times    int `json:",omitempty"` // in a row, if more than once
}
