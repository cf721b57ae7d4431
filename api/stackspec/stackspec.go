// Package stackspec is what a stack is made of, and what is told of one: what
// the command line makes of compose files, managers keep, and both speak of
// under /shoal/v1/stacks.
//
// Docker's types stand for what Docker has a type for.
package stackspec

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/quotaspec"
	"shoal/api/rollout"
	"shoal/api/volumespec"
)

// Label is on everything that belongs to a stack, with the stack's name. It is
// Docker's, so what its clients deploy is a stack too.
const Label = "com.docker.stack.namespace"

// ImageLabel is on a stack's service, with its image as the file has it: without
// the digest that was found for it. It is Docker's too.
const ImageLabel = "com.docker.stack.image"

// OneOffLabel is on the temporary service of "shoal run" and its container, with the name of the original service.
const OneOffLabel = "shoal.one-off"

// RunOnceLabel is on a service that has its restart policy from Deploy.RunOnce. Managers set it.
const RunOnceLabel = "shoal.run-once"

// GeneratedLabel is on every version of a secret that a deploy has listed in Spec.GeneratedSecrets. Managers set it.
const GeneratedLabel = "shoal.generated"

// The values of GeneratedLabel.
const (
	GeneratedKept     = "kept"     // until a user removes the secret
	GeneratedExpiring = "expiring" // until no volume or backup of its removed stack is left
)

// Spec is a stack as one deploy describes it. Names are those of the cluster:
// STACK_KEY, unless the file gives one. Lists are sorted by name.
//
// Services refer to networks, secrets and configs by name, whether the stack
// owns them or not: Target, SecretName and ConfigName. What they refer to and
// nothing in the stack is called must exist. SecretID and ConfigID are the
// manager's to fill in. NAME@N means one version, and does not follow the name.
type Spec struct {
	Services []Service               `json:",omitempty"`
	Networks []network.CreateRequest `json:",omitempty"`
	// Secrets and Configs that the stack owns. Data is there on the way to a
	// manager; what is kept and told of a secret never has it.
	Secrets []swarm.SecretSpec `json:",omitempty"`
	Configs []swarm.ConfigSpec `json:",omitempty"`
	// Claims are created or updated by a deploy, and ExternalVolumes must exist. Neither
	// is part of a revision: data does not roll back, and outlives the stack.
	Claims          []volumespec.Claim `json:",omitempty"`
	ExternalVolumes []string           `json:",omitempty"`
	// Quota limits the stack in addition to the quotas of admins.
	Quota quotaspec.Amounts `json:",omitzero"`
	// GeneratedSecrets names the Secrets that have no Data, because the managers create their value once.
	// It does not roll back, and outlives the stack. In a revision, such secrets have GeneratedLabel instead.
	GeneratedSecrets []string `json:",omitempty"`
	// CloneJobs run only in clones. A deploy may also list them among Services. They have ProfileLabel.
	CloneJobs []Service `json:",omitempty" level:"6"`
	// Rehearse has the deploys that can convert data rehearsed first.
	Rehearse bool `json:",omitempty" level:"6"`
}

// AllServices returns Services and CloneJobs.
func (s Spec) AllServices() []Service { return slices.Concat(s.Services, s.CloneJobs) }

// Service is one service of a stack.
type Service = api.ServiceSpec

// Deploy is the body of POST /shoal/v1/stacks/{name}: make the stack what Spec
// says, as one change.
type Deploy struct {
	Spec Spec
	// Plan asks what would be done, and does nothing.
	Plan bool `json:",omitempty"`
	// Prune removes the stack's services that Spec does not have.
	Prune bool `json:",omitempty"`
	// Atomic brings the whole stack back to its last revision if a service does
	// not converge.
	Atomic bool `json:",omitempty"`
	// Timeout bounds that; 0: the deploy fails after 10 minutes without progress.
	Timeout time.Duration `json:",omitempty"` // nanoseconds
	// ResetReplicas applies the replica counts of Spec to autoscaled services too.
	ResetReplicas bool `json:",omitempty"`
	// Rollback says that Spec has run before. Its volumes are taken out of the trash, and
	// the deploy is refused if one of them no longer exists.
	Rollback bool `json:",omitempty"`
	// SkipJobs restores the jobs of a rollback without running them.
	SkipJobs bool `json:",omitempty"`
	// RerunJobs runs all jobs that have no schedule, also unchanged ones.
	RerunJobs bool `json:",omitempty"`
	// Message is recorded in the history.
	Message string `json:",omitempty"`
	// AllowSecondWriter has no effect. The label shoal.volume.shareable of a mount allows a second writer.
	AllowSecondWriter bool `json:",omitempty"`
	// Commit is recorded in the revision. It is no reason for a new one.
	Commit Commit `json:",omitzero"`
	// ProjectPaths belong to the stack: a deploy from another checkout finds the same data, and another stack gets its own.
	ProjectPaths []ProjectPath `json:",omitempty"`
	// Inputs are stored with the revision. The services that the stack's last inputs defined, and that Spec
	// lacks, are then removed, unless KeepServices is set.
	Inputs       *Inputs `json:",omitempty"`
	KeepServices bool    `json:",omitempty"`
	// RunOnce names the services whose files do not say whether they are servers. One that is new, and has no
	// route, probe or autoscaler, is complete when it exits with 0.
	RunOnce []string `json:",omitempty"`
	// Unchanged names the secrets and configs of Spec that have no Data, and keep their value.
	Unchanged []string `json:",omitempty"`
	// FromStoredFiles means that only overrides of variables differ from the last deploy. A rollback keeps their effect.
	FromStoredFiles bool `json:",omitempty"`
	// BaseRevision is the stack's revision when the client began, or 0 if it had none. The deploy is
	// refused if it would undo a later one. nil: it is not checked.
	BaseRevision *uint64 `json:",omitempty"`
	// Rehearse has the deploy tested on a clone first; with Plan, it is only tested. nil: Spec.Rehearse decides.
	Rehearse *bool `json:",omitempty"`
	// AllowIncompatible passes a rehearsal although the old version fails on the migrated data.
	AllowIncompatible bool `json:",omitempty"`
}

// ProjectPath is a directory of the project in which a service keeps data, and that the files write as a relative path.
type ProjectPath struct {
	Source   string // as the bind mounts of the spec have it
	Relative string // the end of Source, such as data for ./data
	// HasFiles means that the directory has files on the client.
	HasFiles bool `json:",omitempty"`
	// OnNode means that the client is a node of the cluster.
	OnNode bool `json:",omitempty"`
}

// What a deploy does with an object.
const (
	Create = "create"
	Update = "update" // in place: no task is replaced
	// Recreate replaces the tasks of a service, or gives a name a new value.
	Recreate = "recreate"
	Remove   = "remove"
	Keep     = "keep"
)

// Plan is what a deploy does, or would do.
type Plan struct {
	Stack    string
	Revision uint64   // of the stack, once it is done
	Changed  bool     // else nothing differs, and nothing is touched
	Actions  []Action // services first, each kind sorted by name
	Warnings []string `json:",omitempty"`
	// EmptyVolumes are the volumes that will start without data, as NAME, NAME.REPLICA or
	// NAME@NODE. They are listed when a plan is asked for.
	EmptyVolumes []string `json:",omitempty"`
	// RollbackTo is the revision that a rollback restores, and SkippedJobs are the jobs that it does not run.
	RollbackTo  uint64   `json:",omitempty"`
	SkippedJobs []string `json:",omitempty"`
	// Snapshots describe those that a rollback with data restores.
	Snapshots []string `json:",omitempty"`
	// LeftOut says what a clone lacks of its spec.
	LeftOut []string `json:",omitempty"`
	// Rehearsal is the ID of the one that has started in place of the deploy.
	Rehearsal string `json:",omitempty"`
}

// Action is what becomes of one object.
type Action struct {
	Kind   string // "service", "network", "secret", "config", "claim", "quota" or, for a release, "hook"
	Name   string
	Action string // see the constants
	// Reason tells a person why a service gets new tasks.
	Reason string `json:",omitempty"`
	// Old and New are the specs of a service that changes, when a plan is asked
	// for: what has been done is in the revisions.
	Old, New *Service `json:",omitempty"`
	// Nodes are the hostnames that the scheduler would choose for new tasks, one
	// for each task, sorted; Pending says why some have none.
	Nodes   []string `json:",omitempty"`
	Pending string   `json:",omitempty"`
	// Defaults are those that quotas give the service, when a plan is asked for.
	Defaults quotaspec.Defaults `json:",omitzero"`
}

// Phase is how far the last deploy of a stack has come.
type Phase string

// The phases.
const (
	Deploying   Phase = "deploying"
	Deployed    Phase = "deployed" // every service has converged
	Failed      Phase = "failed"   // and was left as it is
	RollingBack Phase = "rolling back"
	RolledBack  Phase = "rolled back"
	Removing    Phase = "removing"
	Cloning     Phase = "cloning" // its services start once its data has been copied
	// Stopping and Stopped replace the phase of the last deploy until the stack is started.
	Stopping Phase = "stopping"
	Stopped  Phase = "stopped"
)

// Stack is what GET /shoal/v1/stacks/{name} tells, and the list of all.
type Stack struct {
	Name      string
	Revision  uint64    // 0: none; a client deployed it that knows no revisions, or all of it goes
	Phase     Phase     // of what such a client does, what its services have come to
	Message   string    `json:",omitempty"` // why it failed or was rolled back
	UpdatedAt time.Time `json:",omitzero"`
	Services  []Progress
	Networks  []string `json:",omitempty"`
	Secrets   []string `json:",omitempty"`
	Configs   []string `json:",omitempty"`
	// FailureLogs belong to the failure in Message. Lists omit them, and a new leader has none.
	FailureLogs *TaskLogs `json:",omitempty"`
	// UsedBy has a sentence for each gate or fence of the stack that others need. Lists omit it.
	UsedBy []string `json:",omitempty"`
	// CreatedAt is zero for a stack that only has labels.
	CreatedAt time.Time `json:",omitzero"`
	// Author and Commit are those of Revision.
	Author string `json:",omitempty"`
	Commit Commit `json:",omitzero"`
	// Checkouts are those of its Inputs.
	Checkouts []string `json:",omitempty"`
	// GeneratedSecrets are not among Secrets, and are not removed with the stack.
	GeneratedSecrets []string `json:",omitempty"`
	// Removal is set in the phase Removing, except by a leader of 1.2.0.
	Removal RemovalState `json:",omitempty"`
	// Clone is set if the stack is one.
	Clone *Clone `json:",omitempty"`
}

// RemovalState says whether the removal of a stack can finish without another change.
type RemovalState string

// The states of a removal.
const (
	RemovalProgressing RemovalState = "progressing"
	RemovalBlocked     RemovalState = "blocked" // one of its objects is in use, and Message names it
)

// TaskLogs are the last lines of a task's output, without the values of its secrets.
type TaskLogs struct {
	TaskID, Service string
	Text            string
}

// Progress is how far a service has come.
type Progress struct {
	ID, Name  string
	Converged bool
	Failed    bool   // it will not converge by itself
	Message   string `json:",omitempty"` // what it waits for, or why it failed
	Running   uint64
	Desired   uint64
	// Rollout is set while a canary or blue-green update runs two sets of tasks.
	Rollout *rollout.Status `json:",omitempty"`
	// Stopped means that its stack is stopped.
	Stopped bool `json:",omitempty"`
	// Sleeping means that its autoscaler has scaled it to zero, and will wake it.
	Sleeping bool `json:",omitempty"`
	// Verdict is about its last update.
	Verdict *api.Verdict `json:",omitempty"`
	// DownBefore means that the stack's last deploy does not wait for it, because it was down already and has not changed.
	DownBefore bool `json:",omitempty"`
	// WaitsForData is set during a snapshot or a restore, which does not count toward the timeout of a deploy.
	WaitsForData bool `json:",omitempty"`
}

// Revision is one accepted deploy of a stack.
type Revision struct {
	Number     uint64
	CreatedAt  time.Time
	Current    bool   `json:",omitempty"`
	RollbackTo uint64 `json:",omitempty"` // the revision that it brought back
	Outcome    Phase  `json:",omitempty"` // what has become of it
	Spec       Spec
	// Previous marks the revision that a rollback without a number restores.
	Previous bool `json:",omitempty"`
	// Author is the caller as the audit log names it, or [Automatic].
	Author  string `json:",omitempty"`
	Message string `json:",omitempty"`
	// Commit is zero unless it was deployed from Git. A rollback has that of the revision that it restored.
	Commit Commit `json:",omitzero"`
	// Changes say briefly how it differs from the revision before it, if that is stored: a line for each object.
	Changes []string `json:",omitempty"`
	// Chart is NAME-VERSION if this is also the revision of a release, which has the same number.
	Chart string `json:",omitempty"`
}

// Automatic is the author of a rollback that the managers have started.
const Automatic = "automatic"

// IsStopped reports whether a user has stopped the stack, whose tasks may still be ending.
func (p Phase) IsStopped() bool { return p == Stopping || p == Stopped }
