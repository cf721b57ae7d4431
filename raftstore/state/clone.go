package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// KindClone is the kind of Clone.
const KindClone Kind = "clone"

// CloneLevel is the feature level from which stacks can be cloned.
const CloneLevel = 6

// Clone makes a stack the confined copy of another. It outlasts the stack for as long as the copied volumes do.
type Clone struct {
	swarm.Meta
	Stack, Source string
	Phase         stackspec.ClonePhase
	Message       string `json:",omitempty"` // why it has failed
	Author        string `json:",omitempty"`
	// Owner is the ID of the rehearsal, or of the volume operation of a drill, that a temporary clone belongs to.
	Owner string `json:",omitempty"`
	// Only names the services of the source that a drill needs.
	Only []string `json:",omitempty"`

	// Backup and Pending are those of the request. Pending is secret, and is kept until the services start.
	Backup  string            `json:",omitempty"`
	Pending *stackspec.Deploy `json:",omitempty"`
	// SourceRevision is that of the source at the request. The data must not be from another.
	SourceRevision uint64    `json:",omitempty"`
	Operation      string    `json:",omitempty"`
	DataAt         time.Time `json:",omitzero"`
	// Volumes are the names of the copies, one for each.
	Volumes []string `json:",omitempty"`
	Bytes   int64    `json:",omitempty"`

	// SkipsJobs is that of the request.
	SkipsJobs bool `json:",omitempty"`
	// IsPrepared means that the jobs of stackspec.ProfileClone have completed. Until then, Hosts have no routes.
	IsPrepared bool                  `json:",omitempty"`
	Hosts      []stackspec.CloneHost `json:",omitempty"`
	Login      string                `json:",omitempty"`
	Outbound   bool                  `json:",omitempty"`

	// Directories are the host directories to which the source writes. The clone has a volume for each.
	Directories []string `json:",omitempty"`
	// ProjectDirectories are those of the source's services.
	ProjectDirectories []string `json:",omitempty"`
	// Completed names the services that had run once in the source. They are jobs in the clone, so that they need not run.
	Completed []string `json:",omitempty"`
	// Inherited has the UpdatedAt of each variable of the source. One with another time has been set on the clone.
	Inherited map[string]time.Time `json:",omitempty"`
}

// Kind implements Object.
func (*Clone) Kind() Kind { return KindClone }

// Key implements Object.
func (c *Clone) Key() string { return c.Stack }

func (c *Clone) meta() *swarm.Meta { return &c.Meta }

func cloneKind() kindSpec[*Clone] { return kindSpec[*Clone]{level: CloneLevel, lowDisk: refuseCreate} }

// IsTemporary reports whether c, which may be nil, is removed by the cluster.
func (c *Clone) IsTemporary() bool { return c != nil && c.Owner != "" }

// Clone returns the record of a stack that is a clone, or nil.
func (v *View) Clone(stack string) *Clone { return tableGet(v.tables.clones, stack) }

// Clones yields all clones by name.
func (v *View) Clones() iter.Seq[*Clone] { return tablePrefix(v.tables.clones, "") }

// CloneOwnedBy returns the temporary clone of an owner, or nil.
func (v *View) CloneOwnedBy(ownerID string) *Clone {
	for c := range v.Clones() {
		if c.Owner == ownerID {
			return c
		}
	}
	return nil
}

// QuotaStack returns the stack whose quotas apply to the named one: its source if it is a temporary clone.
func (v *View) QuotaStack(stack string) string {
	if c := v.Clone(stack); c.IsTemporary() {
		return c.Source
	}
	return stack
}
