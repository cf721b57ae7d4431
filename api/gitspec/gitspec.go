// Package gitspec declares Git sources, each of which keeps a stack or a release at a branch or a tag.
package gitspec

import (
	"slices"
	"strings"
	"time"

	"shoal/api/access"
)

// Path is the route of sources.
const Path = "/shoal/v1/git-sources"

// Label is on the service and the secrets of a source, with the name of its stack. Only admins see them.
const Label = "shoal.git-source"

// Defaults and limits.
const (
	DefaultInterval = time.Minute
	MinInterval     = 5 * time.Second
	MaxInterval     = 24 * time.Hour
	MaxSources      = 200
	// MaxCheckoutBytes limits the files of a commit that a source can read. It leaves out the largest.
	MaxCheckoutBytes = 256 << 20
	// MaxPlanBytes is where the plan of a dry run is cut.
	MaxPlanBytes = 64 << 10
	// DeployTimeout limits each step of a chart, and the wait for the plan of a dry run.
	DeployTimeout = 10 * time.Minute

	maxTextBytes = 1024
	maxFileBytes = 64 << 10
)

// Spec is a source. Paths are relative to the root of the repository.
type Spec struct {
	Stack string
	// URL is https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH.
	URL string
	// Branch defaults to that of the repository's HEAD.
	Branch   string        `json:",omitempty"`
	Interval time.Duration `json:",omitempty"`

	// Files are compose files or manifests. The default is compose.yaml, or another of the usual names.
	Files    []string `json:",omitempty"`
	EnvFiles []string `json:",omitempty"`
	Profiles []string `json:",omitempty"`
	Prune    bool     `json:",omitempty"`
	// Chart is a directory, and makes the stack a release. Values are its files of values.
	Chart  string   `json:",omitempty"`
	Values []string `json:",omitempty"`

	// Secret names a secret with a private SSH key or, for HTTPS, with TOKEN or USER:PASSWORD.
	Secret string `json:",omitempty"`
	// RegistrySecret names a secret with Docker's config.json.
	RegistrySecret string `json:",omitempty"`
	// KnownHosts has the host key for SSH. CACert, in PEM, adds an authority for HTTPS.
	KnownHosts string `json:",omitempty"`
	CACert     string `json:",omitempty"`
	// Grants are those of the deployer token with which commits are deployed.
	Grants []access.Grant `json:",omitempty"`
	// Tag is followed instead of a branch.
	Tag string `json:",omitempty"`
}

// Create adds a source.
type Create struct {
	Spec
	// AgeKey decrypts the files named *.age. It is never returned.
	AgeKey string `json:",omitempty"`
	// DryRun makes a temporary source, which reports Source.Plan and deploys nothing.
	DryRun bool `json:",omitempty"`
}

// Update replaces the spec of a source, which keeps its keys and its record of commits.
type Update struct {
	Spec
	// AgeKey is added to the keys that the source has.
	AgeKey string `json:",omitempty"`
	// Generation must be the current one.
	Generation uint64 `json:",omitempty"`
}

// Commit is a commit of a source.
type Commit struct {
	Hash    string
	Subject string `json:",omitempty"`
}

// Short returns the hash as Git abbreviates it.
func (c Commit) Short() string { return c.Hash[:min(len(c.Hash), 7)] }

// Outcome is what has become of an accepted commit.
type Outcome string

// The outcomes.
const (
	Deploying Outcome = "deploying"
	Deployed  Outcome = "deployed"
	Failed    Outcome = "failed"   // and rolled back, if that was possible
	Replaced  Outcome = "replaced" // by another deploy, before it had converged
)

// Deploy is a commit that the cluster has accepted.
type Deploy struct {
	Commit Commit
	// Digest identifies the files that were read. Each digest is deployed once.
	Digest string
	// Revision is that of the stack or the release.
	Revision uint64  `json:",omitempty"`
	Outcome  Outcome `json:",omitempty"`
	Error    string  `json:",omitempty"`
	// Warnings are those that a user's deploy would have printed.
	Warnings []string `json:",omitempty"`
	// MissingImages were new, and in no registry. A commit that has failed is deployed again when one of them arrives.
	MissingImages []string `json:",omitempty"`
	// Orphans are the stack's services that the files do not define.
	Orphans []string `json:",omitempty"`
	// BaseUpdate means that an automatic update of a base image has started it.
	BaseUpdate bool `json:",omitempty"`
	// Rehearsal is the ID of the one that precedes the revision.
	Rehearsal string `json:",omitempty" level:"6"`
}

// Failure is why nothing was deployed.
type Failure struct {
	// Commit is zero if the repository could not be read.
	Commit Commit `json:",omitzero"`
	Error  string
	Since  time.Time `json:",omitzero"` // set by the cluster
	// Digest is that of the commit's files if a build has failed. They are built again only on request.
	Digest string `json:",omitempty"`
}

// Status is the progress of a source.
type Status struct {
	// Head is the last commit that was deployed, or found to need no deploy.
	Head Commit `json:",omitzero"`
	// Pending is about to be deployed, and becomes Deploy in the change that accepts it.
	Pending Deploy `json:",omitzero"`
	Deploy  Deploy `json:",omitzero"`
	// Live is the last commit that has converged.
	Live    Commit  `json:",omitzero"`
	Failure Failure `json:",omitzero"`
	// SyncsRequested counts the requests to deploy now. SyncsDone is the last that was handled.
	SyncsRequested, SyncsDone uint64 `json:",omitempty"`
	// Generation is the request that the last update of the spec has made. That one deploys only files that have changed.
	Generation uint64 `json:",omitempty"`
	// PullRequested is the last request that has asked for the newest base images.
	PullRequested uint64 `json:",omitempty"`
	// PullOnly limits that request to the builds from one tag, for an automatic update. Other images then stay as they are.
	PullOnly string `json:",omitempty"`
}

// IsForced reports whether the newest commit is due even if its files were deployed before.
func (s Status) IsForced() bool { return s.SyncsRequested > max(s.SyncsDone, s.Generation) }

// Source is a source as the API reports it.
type Source struct {
	Spec
	Status
	Service string // runs the source
	// Paused says why nothing is deployed until a user resumes the source, and WaitsFor what else delays it.
	Paused, WaitsFor string `json:",omitempty"`
	// AwaitsPromotion is set during a canary or blue-green update of the stack.
	AwaitsPromotion bool `json:",omitempty"`
	// Changed names what users have changed since the last deploy. Only lists have it.
	Changed []string `json:",omitempty"`
	// Absence is set while the leader has no contact with the task of the source.
	Absence *Absence `json:",omitempty"`
	// PolledAt is when its task has last looked at the repository.
	PolledAt  time.Time `json:",omitzero"`
	HasAgeKey bool      `json:",omitempty"`
	// New means that the cluster has accepted no commit yet.
	New bool `json:",omitempty"`
	// Strict is unset for a source that version 1.1.0 has added. It has read override files, so it must
	// name its Files if the repository has one.
	Strict bool `json:",omitempty"`
	// Plan is the result of a DryRun. Only admins get it.
	DryRun bool   `json:",omitempty"`
	Plan   string `json:",omitempty"`
}

// Adopts reports whether the services of the stack, if it has any, are not from this source yet.
func (s Source) Adopts() bool {
	hasNeverConverged := s.Strict && s.Live.Hash == ""
	return s.New || hasNeverConverged
}

// IsBuilding reports whether the task of the source is building the images of the commit that is Pending.
func (s Source) IsBuilding() bool {
	return s.Builds() && s.Pending.Commit.Hash != "" && s.Absence == nil
}

// Absence describes a task that does not ask for the status of its source.
type Absence struct {
	// Task is its state, with its error if it has one.
	Task string
	// Overdue means that neither a start nor a restart takes so long. Source.Failure then reports it.
	Overdue bool `json:",omitempty"`
}

// Report is what the task of a source has found. Exactly one field besides Sync is set.
type Report struct {
	// Sync is Status.SyncsRequested as it was before the repository was read.
	Sync      uint64  `json:",omitempty"`
	Failure   Failure `json:",omitzero"`
	Unchanged Commit  `json:",omitzero"`
	Pending   Deploy  `json:",omitzero"`
	// Warnings belong to the commit that was last accepted.
	Warnings []string `json:",omitempty"`
	// Plan is the output of a dry run.
	Plan string `json:",omitempty"`
}

// UsesSSH reports whether the URL is not one of HTTPS.
func (s Spec) UsesSSH() bool { return !strings.HasPrefix(s.URL, "https://") }

// Builds reports whether the source builds the services that have a build section.
func (s Spec) Builds() bool { return slices.Contains(s.Grants, access.Build) }

// Rights returns those of the source's token.
func (s Spec) Rights() access.Rights {
	return access.Rights{Role: access.Deployer, Stacks: []string{s.Stack}, Grants: s.Grants}
}
