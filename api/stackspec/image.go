package stackspec

import (
	"fmt"
	"strings"
)

// UploadedImage is an image that a client has stored on a manager.
type UploadedImage struct {
	Name string // for ContainerSpec.Image
	ID   string // for Run.ImageID; it differs from the client's if the image stores differ
}

// ImageOffer describes an image before a client uploads it.
type ImageOffer struct {
	Name string // its tag is ignored
	// Stack is the stack that the image is for. Only those who may deploy it can reuse the image's layers.
	Stack  string   `json:",omitempty"`
	ID     string   `json:",omitempty"` // on the client's engine
	Layers []string `json:",omitempty"` // as in RootFS.Layers of docker image inspect
}

// Validate reports a Stack or ID that is too long to be one.
func (o ImageOffer) Validate() error {
	const maxBytes = 255
	if max(len(o.Stack), len(o.ID)) > maxBytes {
		return fmt.Errorf("the stack name and the image ID may have at most %d bytes each", maxBytes)
	}
	return nil
}

// ImageOfferResponse says what a manager has of an offered image.
type ImageOfferResponse struct {
	Image  *UploadedImage `json:",omitempty"` // set if no upload is needed
	Layers int            // how many of the lowest layers the upload may leave out
}

// UploadTag returns the tag of an uploaded image. It follows from the image's ID, so it
// cannot take a name from another image.
func UploadTag(id string) string {
	return fmt.Sprintf("shoal-%.16s", strings.TrimPrefix(id, "sha256:"))
}
