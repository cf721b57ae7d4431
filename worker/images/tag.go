package images

import (
	"context"
	"slices"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"shoal/api/stackspec"
	"shoal/worker/engine"
)

// repository returns the image's first name without its tag, or "".
func (r record) repository() string {
	for _, name := range r.Names {
		isID := digest.Digest(name).Validate() == nil
		if named, err := reference.ParseNormalizedNamed(name); err == nil && !isID {
			return reference.FamiliarName(named)
		}
	}
	return ""
}

// ownTag returns a name that no other image can take, so that the image never dangles. A step has none.
func (r record) ownTag(id string) string {
	if r.BuiltID != "" {
		return engine.Alias(r.BuiltID)
	}
	if repository := r.repository(); repository != "" {
		return repository + ":" + stackspec.UploadTag(id)
	}
	return ""
}

// keep gives a recorded image its own tag, which protects it from docker system prune.
func (c *Collector) keep(ctx context.Context, id string) {
	tag := c.record(id).ownTag(id)
	if tag == "" {
		return
	}
	c.Tagged(id, tag)
	if err := c.cfg.Engine.Tag(ctx, id, tag); err != nil {
		c.cfg.Log.Warn("failed to tag an image; docker system prune may remove it", "image", id, "error", err)
	}
}

// tagRecorded tags the recorded images that lack their own tag, and records their steps.
func (c *Collector) tagRecorded(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	all, err := c.list(ctx)
	for _, img := range all {
		r := c.record(img.ID)
		if tag := r.ownTag(img.ID); tag == "" || slices.Contains(img.Tags, tag) {
			continue
		}
		if r.Original {
			c.mu.Lock()
			c.recordStepsLocked(img.ID, all)
			c.saveLocked()
			c.mu.Unlock()
		}
		c.keep(ctx, img.ID)
	}
	return err
}
