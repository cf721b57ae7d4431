package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// The kinds of BuiltImage and LoadedImage.
const (
	KindBuiltImage  Kind = "builtimage"
	KindLoadedImage Kind = "loadedimage"
)

// ImagesLevel is the feature level of both kinds.
const ImagesLevel = 6

// BuiltImage says for which stacks an image was built, uploaded or deployed. It lasts while a node has the image.
type BuiltImage struct {
	ID string
	swarm.Meta
	Stacks []string
	Names  []string // as NAME:TAG
}

// Kind implements Object.
func (*BuiltImage) Kind() Kind { return KindBuiltImage }

// Key implements Object.
func (i *BuiltImage) Key() string { return i.ID }

func (i *BuiltImage) meta() *swarm.Meta { return &i.Meta }

func builtImageKind() kindSpec[*BuiltImage] {
	return kindSpec[*BuiltImage]{level: ImagesLevel, lowDisk: allowCreate}
}

// BuiltImage returns the record of the image with this ID, or nil.
func (v *View) BuiltImage(id string) *BuiltImage { return tableGet(v.tables.builtImages, id) }

// BuiltImages yields all records.
func (v *View) BuiltImages() iter.Seq[*BuiltImage] { return tablePrefix(v.tables.builtImages, "") }

// LoadedImage says that a name which revisions use stands for an image that a user has loaded or built on a node,
// and not for what Docker Hub has under it.
type LoadedImage struct {
	Name string // as NAME:TAG
	swarm.Meta
	ID     string
	NodeID string
}

// Kind implements Object.
func (*LoadedImage) Kind() Kind { return KindLoadedImage }

// Key implements Object.
func (i *LoadedImage) Key() string { return i.Name }

func (i *LoadedImage) meta() *swarm.Meta { return &i.Meta }

func loadedImageKind() kindSpec[*LoadedImage] {
	return kindSpec[*LoadedImage]{level: ImagesLevel, lowDisk: allowCreate}
}

// LoadedImage returns the record of this NAME:TAG, or nil.
func (v *View) LoadedImage(name string) *LoadedImage { return tableGet(v.tables.loadedImages, name) }

// LoadedImages yields all records.
func (v *View) LoadedImages() iter.Seq[*LoadedImage] { return tablePrefix(v.tables.loadedImages, "") }
