package api

import (
	"slices"
	"time"
)

// Level says how much a finding matters.
type Level string

// The levels.
const (
	OK   Level = "ok"
	Info Level = "info" // works as it was set up, but something is left to do
	Warn Level = "warn" // works, but not for everyone or not for ever
	Bad  Level = "bad"  // does not work
)

// Finding is what one check has found.
type Finding struct {
	Check  string `json:"check"` // what was looked at, in a word or two
	Level  Level  `json:"level"`
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"` // what to do; none for what is well
	// Problems is the number of entries in the list of problems that it stands for.
	Problems int `json:"problems,omitempty"`
	// BlockedPort is the TCP port, if the finding is that the host's firewall blocks one.
	BlockedPort uint16 `json:"blockedPort,omitempty"`
}

// Diagnosis is what is known of the whole cluster once all nodes were asked.
type Diagnosis struct {
	Nodes    []NodeHealth  `json:"nodes"`
	Pairs    []Pair        `json:"pairs"`    // both ways
	Findings []NodeFinding `json:"findings"` // what is not well, worst first
}

// NodeHealth is a node in short.
type NodeHealth struct {
	NodeID      string        `json:"nodeID"`
	Name        string        `json:"name"`
	Reached     bool          `json:"reached"`
	Offset      time.Duration `json:"offset"` // of its clock from the leader's
	Audited     bool          `json:"audited"`
	Compared    int           `json:"compared"` // things in its kernel that were compared with what should be
	Differences []string      `json:"differences"`
	Checks      int           `json:"checks"` // that were made
}

// Pair is the way from one node to another, by name.
type Pair struct {
	From    string        `json:"from"`
	To      string        `json:"to"`
	RTT     time.Duration `json:"rtt"`
	MTU     int           `json:"mtu"`
	MeshRTT time.Duration `json:"meshRTT"`
	MeshMTU int           `json:"meshMTU"`
	HasMesh bool          `json:"hasMesh"`
	Error   string        `json:"error,omitempty"`
}

// NodeFinding is a finding on a node.
type NodeFinding struct {
	Node string `json:"node"` // its name
	Finding
}

// Bad reports whether something does not work.
func (d Diagnosis) Bad() bool {
	return slices.ContainsFunc(d.Findings, func(f NodeFinding) bool { return f.Level == Bad })
}
