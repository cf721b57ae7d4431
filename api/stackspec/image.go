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

// UploadTag returns the tag of an uploaded image. It follows from the image's ID, so it
// cannot take a name from another image.
func UploadTag(id string) string {
	return fmt.Sprintf("shoal-%.16s", strings.TrimPrefix(id, "sha256:"))
}
