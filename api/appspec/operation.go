package appspec

import (
	"time"

	"shoal/api/stackspec"
)

// Defaults and limits.
const (
	DefaultTimeout    = 5 * time.Minute
	DefaultHistoryMax = 10
	MaxHistory        = 100
	MaxHooks          = 100
	// MaxSnapshots is the number of snapshots before successful changes that a volume keeps.
	MaxSnapshots = 3
	// MaxHookRuns is the number of hooks whose last run a release keeps.
	MaxHookRuns = 10
	// MaxLogLines and MaxLogBytes limit the output that is kept of a hook.
	MaxLogLines = 200
	MaxLogBytes = 16 << 10
)

// Options are common to all operations.
type Options struct {
	// Plan validates the request and returns its plan without changing anything.
	Plan    bool `json:",omitempty"`
	NoHooks bool `json:",omitempty"`
	// Timeout limits each hook, and the wait for the services. The default is DefaultTimeout.
	Timeout     time.Duration `json:",omitempty"`
	Description string        `json:",omitempty"`
	// HistoryMax is the number of revisions to keep. The default is DefaultHistoryMax.
	HistoryMax int `json:",omitempty"`
	// Wait applies to installs, upgrades and rollbacks.
	Wait Wait `json:",omitempty"`
}

// Wait says when an operation waits for the services to converge.
type Wait string

// The points at which an operation can wait, relative to its post- hooks.
const (
	WaitBeforeHooks Wait = ""
	WaitAfterHooks  Wait = "after-hooks"
	WaitNever       Wait = "never"
)

// Common returns o. Every request has this method, because it embeds Options.
func (o Options) Common() Options { return o }

// Deploy requests an install or an upgrade.
type Deploy struct {
	Options
	Content Content
	// Install is set for a release that has no deployed revision.
	Install bool `json:",omitempty"`
	// Revision is the [Release.NextRevision] that Content was rendered for, or 1. If it
	// is out of date, the request is refused, because it may lack generated secrets.
	Revision uint64
	// Atomic rolls back if the operation fails.
	Atomic bool `json:",omitempty"`
	// Snapshot has no effect. Upgrade hooks and new images of services with volumes always get a snapshot.
	Snapshot bool `json:",omitempty"`
	// TakeOwnership lets an install adopt an existing stack.
	TakeOwnership bool `json:",omitempty"`
	// Commit is recorded in the revision.
	Commit stackspec.Commit `json:",omitzero"`
}

// Rollback requests that an earlier revision be deployed again.
type Rollback struct {
	Options
	// To defaults to the newest different revision that succeeded or, with WithData, to the
	// revision with the newest snapshot.
	To uint64 `json:",omitempty"`
	// WithData stops the release and restores the snapshot of revision To.
	WithData bool `json:",omitempty"`
	// RerunJobs runs all jobs that have no schedule. Hooks are not affected.
	RerunJobs bool `json:",omitempty"`
}

// Uninstall requests the removal of a release. Its volumes are kept.
type Uninstall struct {
	Options
	KeepHistory bool `json:",omitempty"`
}

// Test requests a run of the test hooks.
type Test struct {
	Options
	// Names selects hooks by service name. The default is all.
	Names []string `json:",omitempty"`
}

// Result is the response to a request for an operation.
type Result struct {
	Operation Operation
	// Plan is what an install, upgrade or rollback changes in the stack.
	Plan *stackspec.Plan `json:",omitempty"`
	// RollbackTo is the revision that a rollback deploys again.
	RollbackTo uint64 `json:",omitempty"`
	// Volumes are those that an uninstall keeps, or a rollback restores.
	Volumes  []string `json:",omitempty"`
	Warnings []string `json:",omitempty"` // in addition to the plan's
}

// OperationType is what an operation does.
type OperationType string

// The types of operations.
const (
	OpInstall   OperationType = "install"
	OpUpgrade   OperationType = "upgrade"
	OpRollback  OperationType = "rollback"
	OpUninstall OperationType = "uninstall"
	OpTest      OperationType = "test"
)

// Operation is the journal of a request. Any leader continues it from its first
// unfinished step. When a step fails, the steps of the rollback replace the remaining ones.
type Operation struct {
	ID       string
	Type     OperationType
	Revision uint64 // that it creates, uninstalls or tests
	Steps    []Step `json:",omitempty"`
	Timeout  time.Duration

	StartedAt  time.Time
	FinishedAt time.Time `json:",omitzero"`
	// Error is set when a step fails, and stays set after a successful rollback.
	Error    string `json:",omitempty"`
	TimedOut bool   `json:",omitempty"`
	// RolledBack reports that the failure has been undone.
	RolledBack bool `json:",omitempty"`
}

// Done reports whether the operation has ended.
func (o *Operation) Done() bool { return !o.FinishedAt.IsZero() }

// StepType is what a step does.
type StepType string

// The types of steps.
const (
	StepSnapshot StepType = "snapshot" // only in operations of 1.2.0
	StepHook     StepType = "hook"
	StepDeploy   StepType = "deploy"  // the stack, until it converges
	StepWait     StepType = "wait"    // until the stack converges, after a deploy with NoWait
	StepStop     StepType = "stop"    // only in operations of 1.2.0
	StepRestore  StepType = "restore" // only in operations of 1.2.0
	StepRemove   StepType = "remove"  // the stack
)

// StepState is the progress of a step.
type StepState string

// The states of a step. Only hooks and failed deploys pass through Collecting and Stopping.
const (
	StepPending    StepState = "pending"
	StepRunning    StepState = "running"
	StepCollecting StepState = "collecting" // its logs
	StepStopping   StepState = "stopping"
	StepSucceeded  StepState = "succeeded"
	StepFailed     StepState = "failed"
)

// Step is one part of an operation.
type Step struct {
	Type     StepType
	State    StepState
	Revision uint64 // whose content or snapshot it uses
	Hook     string `json:",omitempty"` // the name of its service
	Event    Event  `json:",omitempty"`
	// IDs are those of the services or volume operations that it waits for.
	IDs []string `json:",omitempty"`

	StartedAt  time.Time `json:",omitzero"`
	FinishedAt time.Time `json:",omitzero"`
	Error      string    `json:",omitempty"`
	// Logs are the last lines of a test, a failed, kept or printed hook or a failed service, without sensitive values.
	Logs string `json:",omitempty"`
	// NoWait ends a deploy as soon as the services exist.
	NoWait bool `json:",omitempty"`
}

// String describes the step, such as "pre-upgrade hook shop_migrate".
func (s Step) String() string {
	switch s.Type {
	case StepHook:
		return string(s.Event) + " hook " + s.Hook
	case StepWait:
		return "wait for services"
	case StepSnapshot, StepRestore:
		return string(s.Type) + " volumes"
	default:
		return string(s.Type) + " services"
	}
}
