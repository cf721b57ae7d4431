package images

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/worker/engine"
)

// Upload describes an image that a client has stored on this node.
type Upload struct {
	Stack    string   // empty if the client did not say
	ClientID string   // the image's ID on the client's engine, as the client claims
	Layers   []string // the digests that the client has proved to know the content of
}

// Adopt records an image that was built on this node or uploaded to it, tags it, and restarts its expiry.
// upload is nil for a build.
func (c *Collector) Adopt(ctx context.Context, id, name string, upload *Upload) error {
	all, _ := c.list(ctx) // without it, only the image's steps stay unrecorded
	img, err := c.Use(ctx, id)
	if err != nil {
		return err
	}
	c.recordOriginal(img.ID, name, upload, all)
	c.keep(ctx, img.ID)
	c.hasGrown.Store(true)
	return nil
}

func (c *Collector) recordOriginal(id, name string, upload *Upload, all []engine.ListedImage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.records[id]
	r.Original = true
	r.At = time.Now()
	r.UnusedSince = time.Time{}
	r.addName(name)
	if upload != nil && upload.Stack != "" {
		if r.Uploads == nil {
			r.Uploads = map[string]string{}
		}
		r.Uploads[upload.Stack] = upload.ClientID
		r.Layers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Layers, upload.Layers))))
	}
	c.records[id] = r
	c.recordStepsLocked(id, all)
	c.builds.adoptBy = time.Time{}
	c.builds.adoptedAt = r.At
	c.saveLocked()
}

// Uploaded returns the ID that a client's image got when it was uploaded for a stack, or "". Uploads
// for other stacks do not count, because their senders could have claimed any ID.
func (c *Collector) Uploaded(stack, clientID string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, r := range c.records {
		if clientID != "" && r.Uploads[stack] == clientID {
			return id
		}
	}
	return ""
}

// UploadsOf returns the IDs and the layers of the images that were uploaded for some stacks.
func (c *Collector) UploadsOf(isOwn func(stack string) bool) (ids, layers map[string]bool) {
	ids = map[string]bool{}
	layers = map[string]bool{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, r := range c.records {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(r.Uploads)), isOwn) {
			continue
		}
		ids[id] = true
		for _, digest := range r.Layers {
			layers[digest] = true
		}
	}
	return ids, layers
}
