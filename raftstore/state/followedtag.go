package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

// KindFollowedTag is the kind of FollowedTag.
const KindFollowedTag Kind = "followedtag"

// FollowedTag is what the cluster knows of a tag that services of a stack follow.
type FollowedTag struct {
	swarm.Meta
	Stack  string
	Image  string // NAME:TAG
	IsBase bool   `json:",omitempty"`

	// Newest has been under the tag since SeenAt, as far as the cluster has seen.
	Newest string    `json:",omitempty"`
	SeenAt time.Time `json:",omitzero"`
	// Tried is the last digest that was deployed automatically, at TriedAt. Each is tried once.
	Tried   string    `json:",omitempty"`
	TriedAt time.Time `json:",omitzero"`
	// Snapshots were set by 1.2.0 before an update, and have no effect.
	Snapshots []string `json:",omitempty"`

	// CheckFailure is why the registry has given no digest, and UpdateFailure why the update to Newest has not started.
	CheckFailure  TagFailure `json:",omitzero"`
	UpdateFailure TagFailure `json:",omitzero"`
}

// TagFailure is an error that has lasted since a time.
type TagFailure struct {
	Error string
	Since time.Time
}

// FollowedTagKey returns the key of a FollowedTag.
func FollowedTagKey(stack, image string, isBase bool) string {
	if isBase {
		return stack + "/base/" + image
	}
	return stack + "/image/" + image
}

// Kind implements Object.
func (*FollowedTag) Kind() Kind { return KindFollowedTag }

// Key implements Object.
func (t *FollowedTag) Key() string { return FollowedTagKey(t.Stack, t.Image, t.IsBase) }

func (t *FollowedTag) meta() *swarm.Meta { return &t.Meta }

func followedTagKind() kindSpec[*FollowedTag] {
	return kindSpec[*FollowedTag]{lowDisk: allowCreate}
}

// FollowedTag returns the record with a key, or nil.
func (v *View) FollowedTag(key string) *FollowedTag { return tableGet(v.tables.followedTags, key) }

// FollowedTags yields all records by stack.
func (v *View) FollowedTags() iter.Seq[*FollowedTag] { return tablePrefix(v.tables.followedTags, "") }
