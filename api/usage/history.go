package usage

import "time"

// The calls that a node serves to managers.
const (
	Path        = "/rpc/usage/"
	ReportPath  = Path + "report"  // Report
	SummaryPath = Path + "summary" // Summary
	HistoryPath = Path + "history" // []Series, of one service with ?service=ID
)

// A node keeps one Sample per task and Resolution, for Retention.
const (
	Resolution = 10 * time.Second
	Retention  = time.Hour
)

// Sample is a task's usage during one Resolution.
type Sample struct {
	Time        time.Time // start of the interval, by the node's clock
	NanoCPUs    int64     // mean
	MemoryBytes int64     // highest working set
}

// Series holds the samples of one task, oldest first. The task may have ended.
type Series struct {
	TaskID    string
	ServiceID string
	NodeID    string
	Slot      int `json:",omitempty"`
	Samples   []Sample
}

// History is the last hour of a service or node.
type History struct {
	Series []Series
	// Missing lists the nodes whose samples are not included.
	Missing []MissingNode `json:",omitempty"`
}

// Summary is a node's current usage and a digest of its history.
type Summary struct {
	Tasks    []Task             `json:"tasks,omitempty"`
	Services map[string]Profile `json:"services,omitempty"` // by ID
	Host     Host               `json:"host,omitzero"`
}

// Profile describes the samples of a service's tasks on one node. Unlike a
// percentile, it can be merged with the profiles from other nodes.
type Profile struct {
	// MilliCPUs counts the samples by CPU usage, rounded up to two significant digits.
	MilliCPUs  map[int64]int `json:"milliCPUs"`
	PeakMemory int64         `json:"peakMemory"`
	// Observed is the time during which at least one task was sampled.
	Observed time.Duration `json:"observed"`
}
