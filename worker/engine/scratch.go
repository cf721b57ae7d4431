package engine

import (
	"bytes"
	"context"
	"io"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/pkg/jsonmessage"
)

// ImportEmptyImage creates an image without files under the name ref.
func (e *Engine) ImportEmptyImage(ctx context.Context, ref string) error {
	emptyTar := bytes.NewReader(make([]byte, 1024))
	body, err := e.client().ImageImport(ctx, image.ImportSource{Source: emptyTar, SourceName: "-"}, ref, image.ImportOptions{})
	if err != nil {
		return kind(err)
	}
	defer body.Close()
	return jsonmessage.DisplayJSONMessagesStream(body, io.Discard, 0, false, nil)
}

// RemoveImage removes an image that no container uses.
func (e *Engine) RemoveImage(ctx context.Context, ref string) error {
	_, err := e.client().ImageRemove(ctx, ref, image.RemoveOptions{PruneChildren: true})
	return kind(err)
}
