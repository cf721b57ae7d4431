package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/gitspec"
)

// KindGitSource is the kind of GitSource.
const KindGitSource Kind = "gitsource"

// GitSource keeps a stack at a branch. A task reads the repository, and deploys with the token of CredentialID.
type GitSource struct {
	swarm.Meta
	Spec   gitspec.Spec
	Status gitspec.Status `json:",omitzero"`

	ServiceName  string // also that of its token, and the beginning of those of its secrets
	CredentialID string
	// Paused is why a user must resume it, or "".
	Paused string `json:",omitempty"`
	// Epoch is the recovery epoch in which it was added or resumed. In any other, its status may be outdated.
	Epoch uint64 `json:",omitempty"`
	// PendingSync is the request that Status.Pending handles.
	PendingSync uint64 `json:",omitempty"`
	// Confirmed means that the cluster has accepted a commit. Until then, a failure removes the source.
	Confirmed bool `json:",omitempty"`
	// These are the fields of gitspec.Source.
	Strict bool   `json:",omitempty"`
	DryRun bool   `json:",omitempty"`
	Plan   string `json:",omitempty"`
}

// Kind implements Object.
func (*GitSource) Kind() Kind { return KindGitSource }

// Key implements Object.
func (s *GitSource) Key() string { return s.Spec.Stack }

func (s *GitSource) meta() *swarm.Meta { return &s.Meta }

func gitSourceKind() kindSpec[*GitSource] {
	return kindSpec[*GitSource]{lowDisk: refuseCreate}
}

// GitSource returns the source of a stack, or nil.
func (v *View) GitSource(stack string) *GitSource { return tableGet(v.tables.gitSources, stack) }

// GitSourceOf returns the source whose token c is, or nil.
func (v *View) GitSourceOf(c *Credential) *GitSource {
	for _, stack := range c.Identity.Stacks {
		if s := v.GitSource(stack); s != nil && s.CredentialID == c.ID {
			return s
		}
	}
	return nil
}

// GitSources yields all sources by the names of their stacks.
func (v *View) GitSources() iter.Seq[*GitSource] { return tablePrefix(v.tables.gitSources, "") }
