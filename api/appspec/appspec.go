// Package appspec holds the API types of application releases. A release is a stack
// that was rendered from a chart, together with its values, hooks and history. Managers
// store and deploy rendered content; only clients read charts.
package appspec

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
)

// Chart identifies the chart that a revision was rendered from.
type Chart struct {
	Name, Version string
	AppVersion    string `json:",omitempty"`
	Digest        string `json:",omitempty"` // of the chart's files, as sha256:HEX
}

// Content is a rendered chart. Any part of it may contain secrets.
type Content struct {
	Chart Chart
	// Values are those that the user supplied, and Computed adds the charts' defaults. Both are YAML.
	Values   string `json:",omitempty"`
	Computed string `json:",omitempty"`
	// Manifest is the text that the templates produced.
	Manifest string `json:",omitempty"`
	Notes    string `json:",omitempty"`
	// Spec has everything but the hooks' services, including the data of secrets.
	Spec  stackspec.Spec
	Hooks []Hook `json:",omitempty"`
	// Sensitive are the strings to hide in plans, diffs, errors and hook logs. See [Mask].
	Sensitive []string `json:",omitempty"`
	// Settings have been applied to Spec and Hooks. They are the defaults of the next upgrade.
	Settings *Settings `json:",omitempty"`
}

// Settings are the options, other than values, that a revision was rendered with.
type Settings struct {
	// Connect lists the stacks whose default networks the services and hooks join.
	Connect []string `json:",omitempty"`
	// IgnoreKinds lists the kinds of Kubernetes objects that are skipped.
	IgnoreKinds []string `json:",omitempty"`
	SkipCRDs    bool     `json:",omitempty"`
}

// Hook is a job that runs at certain points of an operation. The hooks of an event run
// one at a time, ordered by weight and then by name.
type Hook struct {
	Events  []Event
	Weight  int `json:",omitempty"`
	Service stackspec.Service
}

// KeepsRun reports whether Helm would leave the hook in place after a run with this result.
// The annotations of a Job or Pod are labels of its service.
func (h *Hook) KeepsRun(failed bool) bool {
	deletes := "hook-succeeded"
	if failed {
		deletes = "hook-failed"
	}
	return h.Service.Labels["helm.sh/hook"] != "" && !h.hasPolicy("helm.sh/hook-delete-policy", deletes)
}

// OutputLogPolicyLabel lists the results of a hook after which its logs are printed.
const OutputLogPolicyLabel = "helm.sh/hook-output-log-policy"

// PrintsLogs reports whether the logs of a successful run are printed. Those of a failed run always are.
func (h *Hook) PrintsLogs() bool { return h.hasPolicy(OutputLogPolicyLabel, "hook-succeeded") }

func (h *Hook) hasPolicy(label, want string) bool {
	for policy := range strings.SplitSeq(h.Service.Labels[label], ",") {
		if strings.EqualFold(strings.TrimSpace(policy), want) {
			return true
		}
	}
	return false
}

// Event is a point at which hooks run.
type Event string

// The events, with Helm's names.
const (
	PreInstall   Event = "pre-install"
	PostInstall  Event = "post-install"
	PreUpgrade   Event = "pre-upgrade"
	PostUpgrade  Event = "post-upgrade"
	PreRollback  Event = "pre-rollback"
	PostRollback Event = "post-rollback"
	PreDelete    Event = "pre-delete"
	PostDelete   Event = "post-delete"
	OnTest       Event = "test"
)

// Events returns all events.
func Events() []Event {
	return []Event{PreInstall, PostInstall, PreUpgrade, PostUpgrade, PreRollback, PostRollback, PreDelete, PostDelete, OnTest}
}

// Status is the state of a revision.
type Status string

// The statuses, with Helm's names.
const (
	PendingInstall  Status = "pending-install"
	PendingUpgrade  Status = "pending-upgrade"
	PendingRollback Status = "pending-rollback"
	Deployed        Status = "deployed"
	Superseded      Status = "superseded"
	Failed          Status = "failed"
	Uninstalling    Status = "uninstalling"
	Uninstalled     Status = "uninstalled"
)

// Release is an installed chart. It contains no values.
type Release struct {
	Name string
	// History lists the stored revisions, oldest first. It is never empty.
	History []Revision
	// Operation is the one in progress, or else the most recent.
	Operation Operation
	// NextRevision is the number that an install or upgrade would get.
	NextRevision uint64
	// Volumes are the names of the volumes that an uninstalled release left behind.
	Volumes []string `json:",omitempty"`
}

// Latest returns the newest revision, whose status is that of the release.
func (r *Release) Latest() Revision { return r.History[len(r.History)-1] }

// Deployed returns the revision that was last deployed successfully, unless it was uninstalled.
func (r *Release) Deployed() (Revision, bool) {
	i := slices.IndexFunc(r.History, func(rev Revision) bool { return rev.Status == Deployed })
	if i < 0 {
		return Revision{}, false
	}
	return r.History[i], true
}

// Revision is one install, upgrade or rollback.
type Revision struct {
	Number      uint64
	Chart       Chart
	Status      Status
	Description string
	UpdatedAt   time.Time
	RollbackTo  uint64 `json:",omitempty"` // the revision whose content it deploys again
	// FailedHook is the hook that made the revision fail, with its logs.
	FailedHook *Step `json:",omitempty"`
	// Snapshot has the data as it was when an upgrade last replaced this revision.
	Snapshot *Snapshot `json:",omitempty"`
	// Author is the caller as the audit log names it.
	Author string `json:",omitempty"`
	// SameAs is the first of the revisions that deploy the same stack; 0: this one.
	SameAs uint64 `json:",omitempty"`
	// Commit is zero unless its values or its chart came from Git. A rollback has that of RollbackTo.
	Commit stackspec.Commit `json:",omitzero"`
}

// Snapshot names the volume snapshots of one upgrade.
type Snapshot struct {
	Name      string
	VolumeIDs []string
	TakenAt   time.Time
}

// Details is the part of a revision's status that comes from its content, without sensitive values.
type Details struct {
	Notes string `json:",omitempty"`
	// Services are those of the stack now, and those that were removed by hand.
	Services []stackspec.Progress `json:",omitempty"`
	// HookRuns are the last runs of the hooks that Helm would not have deleted, oldest first.
	HookRuns []Step `json:",omitempty"`
}

// Lookup is what templates can read of a release's earlier revisions: the data of its
// secrets and configs, by their names in the cluster.
type Lookup struct {
	Secrets map[string][]byte `json:",omitempty"`
	Configs map[string][]byte `json:",omitempty"`
	// Manifests are those that may define a Kubernetes Secret or ConfigMap. Later ones take precedence.
	Manifests []string `json:",omitempty"`
	// Sensitive are the strings to hide, of all stored revisions.
	Sensitive []string `json:",omitempty"`
	// Names stay readable even if they contain a sensitive string. See [Content.Names].
	Names []string `json:",omitempty"`
}

// RollbackTarget returns the revision of a history that a rollback without a number goes to, or 0:
// the last one that succeeded and differs from what is deployed.
func RollbackTarget(history []Revision, withData bool) uint64 {
	origin := map[uint64]uint64{}
	var deployed uint64 // stays 0 if the latest revision has failed
	for i, r := range history {
		origin[r.Number] = cmp.Or(origin[r.SameAs], r.SameAs, origin[r.RollbackTo], r.RollbackTo, r.Number)
		if i == len(history)-1 && r.Status == Deployed {
			deployed = origin[r.Number]
		}
	}
	for _, r := range slices.Backward(history) {
		if withData && r.Snapshot != nil || !withData && (r.Succeeded() && origin[r.Number] != deployed || r.Status == Uninstalled) {
			return r.Number
		}
	}
	return 0
}

// Succeeded reports whether the revision is or was deployed.
func (r Revision) Succeeded() bool { return r.Status == Deployed || r.Status == Superseded }
