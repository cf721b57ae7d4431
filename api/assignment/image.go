package assignment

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
}

// ImageInventory has the IDs of a node's images.
type ImageInventory struct {
	Permanent   []string `json:"permanent,omitempty"` // shoal never removes them
	Collectable []string `json:"collectable,omitempty"`
}
