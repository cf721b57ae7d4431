package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
)

// The kinds of Release and ReleaseContent, and the feature level that introduced them.
const (
	KindRelease        Kind = "release"
	KindReleaseContent Kind = "releasecontent"
)

// Release is an installed chart. Its objects form the stack of the same name.
type Release struct {
	swarm.Meta
	appspec.Release
	// Applied is the revision that the stack was last given, whether or not it converged.
	Applied uint64 `json:",omitempty"`
	// OwnsStack is false while there is no stack, or an adopted one has not been deployed yet.
	OwnsStack   bool `json:",omitempty"`
	KeepHistory bool `json:",omitempty"`
	HistoryMax  int  `json:",omitempty"`
	// DataRestored is stored by 1.2.0, and not read.
	DataRestored bool `json:",omitempty"`
	// These fields belong to the operation.
	Atomic, NoHooks, Cancelled bool `json:",omitempty"`
	RerunJobs                  bool `json:",omitempty"`
	WithData                   bool `json:",omitempty" level:"6"`

	// HookRuns outlast their operations. See [appspec.Details].
	HookRuns []appspec.Step `json:",omitempty"`
}

// ReleaseContent is the rendered chart of one revision. It never changes, and is secret.
type ReleaseContent struct {
	swarm.Meta
	Release string
	Number  uint64
	Content appspec.Content
}

// Kind implements Object.
func (*Release) Kind() Kind { return KindRelease }

// Key implements Object.
func (r *Release) Key() string { return r.Name }

func (r *Release) meta() *swarm.Meta { return &r.Meta }

// Kind implements Object.
func (*ReleaseContent) Kind() Kind { return KindReleaseContent }

// Key implements Object.
func (c *ReleaseContent) Key() string { return RevisionKey(c.Release, c.Number) }

func (c *ReleaseContent) meta() *swarm.Meta { return &c.Meta }

func releaseKind() kindSpec[*Release] {
	return kindSpec[*Release]{lowDisk: refuseCreate}
}

func releaseContentKind() kindSpec[*ReleaseContent] {
	return kindSpec[*ReleaseContent]{lowDisk: allowCreate}
}

// Release returns the release with this name, or nil.
func (v *View) Release(name string) *Release { return tableGet(v.tables.releases, name) }

// Releases yields all releases by name.
func (v *View) Releases() iter.Seq[*Release] { return tablePrefix(v.tables.releases, "") }

// ReleaseContent returns the content of a revision, or nil.
func (v *View) ReleaseContent(release string, n uint64) *ReleaseContent {
	return tableGet(v.tables.releaseContents, RevisionKey(release, n))
}
