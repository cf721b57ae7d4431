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
	return e.importImage(ctx, ref, bytes.NewReader(make([]byte, 1024)))
}

func (e *Engine) importImage(ctx context.Context, ref string, archive io.Reader) error {
	body, err := e.client().ImageImport(ctx, image.ImportSource{Source: archive, SourceName: "-"}, ref, image.ImportOptions{})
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
