package assignment

import "slices"

// The calls of image garbage collection.
const (
	// UnusedImagesPath takes a node's []Image on the leader, and returns the IDs of those that it may remove.
	UnusedImagesPath = "/rpc/unused-images"
	// ImagesPath returns the ImageInventory of a node.
	ImagesPath = "/rpc/images"
)

// Image is an image that shoal has put on a node.
type Image struct {
	ID    string   `json:"id"`
	Names []string `json:"names,omitempty"` // with a tag or a digest
	// BuiltID is set for a copy from another node. It is the ID on the node that built the image.
	BuiltID string `json:"builtID,omitempty"`
	// LowSpace lets the leader also return a last copy, and an image that only old revisions use.
	// It lists those of revisions last, in the order in which they should be removed.
	LowSpace bool `json:"lowSpace,omitempty"`
}

// ImageInventory has the IDs of a node's images.
type ImageInventory struct {
	Permanent   []string `json:"permanent,omitempty"` // originals, and those that are not shoal's
	Collectable []string `json:"collectable,omitempty"`
	// Aliases are the IDs that copies have on the nodes that built them, where the image stores differ.
	Aliases []string `json:"aliases,omitempty"`
	// Complete means that the node has no image that is not listed.
	Complete bool `json:"complete,omitempty"`
}

// Has reports whether the node has an image, under its own ID or an alias.
func (i ImageInventory) Has(id string) bool {
	return slices.Contains(i.Permanent, id) || slices.Contains(i.Collectable, id) || slices.Contains(i.Aliases, id)
}

// The calls that transfer a built image. Each path is followed by the image's ID.
const (
	// ImageSourcePath returns an ImageSource, on a manager.
	ImageSourcePath = "/rpc/image-source/"
	// ImageExportPath returns the archive of one of a node's images.
	ImageExportPath = "/rpc/image-export/"

	// ParamWithout is the number of the lowest layers that an archive may leave out.
	ParamWithout = "without"
	// ParamSource is the node that a manager asks first for an image.
	ParamSource = "source"
)

// ImageSource is a node that has a built image.
type ImageSource struct {
	NodeID string   `json:"nodeID"`
	Layers []string `json:"layers,omitempty"` // the image's diff IDs, lowest first
}

// LoadedImagePath takes a LoadedImageQuery on a manager, and returns a LoadedImage.
const LoadedImagePath = "/rpc/loaded-image"

// LoadedImageQuery asks what a name without a registry stands for.
type LoadedImageQuery struct {
	Name string `json:"name"` // as NAME:TAG
	// AllowStale lets a manager respond that is not the leader.
	AllowStale bool `json:"allowStale,omitempty"`
}

// LoadedImage is an image that a user has loaded or built on a node. If it is empty, the name stands for what its registry has.
type LoadedImage struct {
	ID string `json:"id,omitempty"`
	// Refusal says why the name may be neither copied nor pulled.
	Refusal string `json:"refusal,omitempty"`
}

// PrepullPath takes a Prepull on a node, and responds when the node has the image.
const PrepullPath = "/rpc/prepull"

// Prepull names an image that an update will soon need on a node.
type Prepull struct {
	Service  string `json:"service"` // its name
	Image    string `json:"image"`
	ImageID  string `json:"imageID,omitempty"` // of a built image
	Platform string `json:"platform,omitempty"`
	Auth     string `json:"auth,omitempty"` // secret
	// Policy is set if a failover or a move depends on the image. With runspec.PullMissing, the node
	// pulls it even if its disk is nearly full. With PullNever, it only looks: a missing one is ErrNotFound.
	Policy string `json:"policy,omitempty"`
}
