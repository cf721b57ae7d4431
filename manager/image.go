package manager

import (
	"context"
	"io"
	"net/http"
	"strings"

	"shoal/manager/image"
)

// PathImage is below which a node gets images that its tasks are to run and that
// are in no registry, by their ids.
const PathImage = "/rpc/image"

// image sends an image to the calling node.
func (c *nodeClient) image(w http.ResponseWriter, r *http.Request) {
	nodeID, _, _ := identity(r) // authorize has seen to it
	images := image.New(image.Config{
		Store: c.store, Log: c.log,
		Open: func(ctx context.Context, nodeID, path string) (io.ReadCloser, error) {
			return c.openEngine(ctx, nodeID, path, nil)
		},
	})
	images.Serve(w, r, nodeID, strings.TrimPrefix(r.URL.Path, PathImage+"/"))
}
