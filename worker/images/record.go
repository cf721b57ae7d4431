package images

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/core/assignment"
	"shoal/internal/docker/pin"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

// record describes an image that shoal has put on the engine.
type record struct {
	Names   []string  `json:"names"` // any other tag is a user's
	BuiltID string    `json:"builtID,omitempty"`
	At      time.Time `json:"at"`
	// UnusedSince is when the leader first reported that no revision uses the image.
	UnusedSince time.Time `json:"unusedSince,omitzero"`
	// Original is set if the image was built here or uploaded.
	Original bool `json:"original,omitempty"`
	// Uploads has the client's ID of the image, by the stacks that it was uploaded for.
	Uploads map[string]string `json:"uploads,omitempty"`
	Layers  []string          `json:"layers,omitempty"` // see Upload
}

// isStep reports whether the image is an intermediate one of the classic builder.
func (r record) isStep() bool { return len(r.Names) == 0 && r.BuiltID == "" }

func (c *Collector) record(id string) record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.records[id]
}

// addName reports whether the name is new.
func (r *record) addName(ref string) bool {
	ref = pin.WithTag(ref)
	if slices.Contains(r.Names, ref) {
		return false
	}
	r.Names = append(r.Names, ref)
	return true
}

// Use looks up an image for a task, and protects it from a collection that is in progress.
func (c *Collector) Use(ctx context.Context, ref string) (engine.Image, error) {
	c.removing.RLock()
	defer c.removing.RUnlock()
	img, err := c.cfg.Engine.Image(ctx, ref)
	if err == nil {
		c.used.Store(img.ID, true)
	}
	return img, err
}

// Pull calls pull, and records the image if it is new.
func (c *Collector) Pull(ctx context.Context, ref string, pull func() error) error {
	return c.fetch(ctx, "", pull, ref)
}

// Copy is Pull for a built image from another node.
func (c *Collector) Copy(ctx context.Context, builtID string, load func() error) error {
	return c.fetch(ctx, builtID, load, builtID, engine.Alias(builtID))
}

func (c *Collector) fetch(ctx context.Context, builtID string, fetch func() error, refs ...string) error {
	c.fetching.Add(1)
	defer c.fetching.Add(-1)
	c.hasGrown.Store(true)
	defer c.hasGrown.Store(true)
	before, listErr := c.list(ctx)
	if err := fetch(); err != nil {
		return err
	}
	for _, ref := range refs {
		img, err := c.Use(ctx, ref)
		if err != nil {
			continue
		}
		// An image of unknown origin counts as the user's.
		if listErr == nil && !contains(before, img.ID) {
			c.mu.Lock()
			r := c.records[img.ID] // it may have been uploaded meanwhile
			r.BuiltID = builtID
			r.At = time.Now()
			r.UnusedSince = time.Time{}
			r.addName(ref)
			c.records[img.ID] = r
			c.saveLocked()
			c.mu.Unlock()
			c.keep(context.WithoutCancel(ctx), img.ID)
		}
		c.Tagged(img.ID, ref)
	}
	return nil
}

// Tagged records that shoal gave an image a name.
func (c *Collector) Tagged(id, ref string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := c.records[id]; ok && r.addName(ref) {
		c.records[id] = r
		c.saveLocked()
	}
}

// list returns the engine's images and forgets the missing ones, which a user may bring back.
func (c *Collector) list(ctx context.Context) ([]engine.ListedImage, error) {
	began := time.Now()
	images, err := c.cfg.Engine.Images(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	count := len(c.records)
	maps.DeleteFunc(c.records, func(id string, r record) bool { return r.At.Before(began) && !contains(images, id) })
	if len(c.records) < count {
		c.saveLocked()
	}
	return images, nil
}

func contains(images []engine.ListedImage, id string) bool {
	return slices.ContainsFunc(images, func(img engine.ListedImage) bool { return img.ID == id })
}

// saveLocked only logs a failure: a full disk must stop neither tasks nor the collection.
func (c *Collector) saveLocked() {
	data, err := json.Marshal(c.records)
	if err == nil {
		err = durable.Write(c.cfg.File, data)
	}
	if err != nil {
		c.cfg.Log.Warn("failed to save the list of pulled images", "error", err)
	}
}

// Inventory lists the images of the engine. Other nodes remove their copies of the permanent ones.
func (c *Collector) Inventory(ctx context.Context) (out assignment.ImageInventory, err error) {
	c.removing.RLock()
	defer c.removing.RUnlock()
	images, err := c.list(ctx)
	unrecorded := c.fetching.Load() > 0 // a new image may have no record yet
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, img := range images {
		out.Aliases = append(out.Aliases, aliases(img)...)
		r, isRecorded := c.records[img.ID]
		mayBeCopy := isRecorded || unrecorded
		if mayBeCopy && !r.Original {
			out.Collectable = append(out.Collectable, img.ID)
		} else {
			out.Permanent = append(out.Permanent, img.ID)
		}
	}
	out.Complete = err == nil
	return out, err
}

// aliases returns the other IDs under which tasks find an image.
func aliases(img engine.ListedImage) (ids []string) {
	for _, tag := range img.Tags {
		if hex, isAlias := strings.CutPrefix(tag, engine.Alias("")); isAlias && "sha256:"+hex != img.ID {
			ids = append(ids, "sha256:"+hex)
		}
	}
	return ids
}
