// Package images records and tags the images that shoal puts on a node, and records its build cache.
// It removes what the leader confirms to be dispensable, when disk space is low or when it has expired.
package images

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/tick"
	"shoal/worker/engine"
)

const (
	checkEvery = time.Second // it costs one system call, and a build can write quickly
	// maxRest limits the load that a node with a permanently full disk puts on the leader.
	maxRest     = 5 * time.Minute
	callTimeout = time.Minute
)

// Engine is what a Collector needs of a Docker Engine.
type Engine interface {
	Image(ctx context.Context, ref string) (engine.Image, error)
	Images(ctx context.Context) ([]engine.ListedImage, error)
	RemoveUnusedImage(ctx context.Context, img engine.ListedImage) error
	Tag(ctx context.Context, id, ref string) error
	BuildCache(ctx context.Context) ([]engine.CacheRecord, error)
	PruneBuildCache(ctx context.Context, ids []string) error
}

// Config configures a Collector. All fields but Expiry and Vacate are required.
type Config struct {
	Engine Engine
	File   string // holds the records; the times of builds are beside it
	// Spare returns the free bytes above the threshold. Space is low if that is negative.
	Spare func() int64
	// Vacate removes the containers of ended tasks that keep an image from being removed.
	Vacate func(ctx context.Context, imageID string) error
	// Unused asks the leader which images may be removed.
	Unused func(context.Context, []assignment.Image) (ids []string, err error)
	// Expiry is how long an unused image stays; 0: until disk space is low.
	Expiry time.Duration
	Log    *slog.Logger
}

// Collector removes unused images.
type Collector struct {
	cfg        Config
	collecting sync.Mutex // held during a collection or an expiry
	removing   sync.RWMutex
	used       sync.Map // IDs that tasks have looked up since the last collection began
	fetching   atomic.Int64
	building   atomic.Int64
	hasGrown   atomic.Bool // an image or a build has taken space since the last check

	mu      sync.Mutex
	records map[string]record // by image ID
	builds  buildLog
}

// New returns a Collector with the saved records.
func New(cfg Config) *Collector {
	c := &Collector{cfg: cfg, records: map[string]record{}}
	var saved map[string]record
	data, err := os.ReadFile(cfg.File)
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err == nil {
		maps.Copy(c.records, saved)
	} else if !errors.Is(err, fs.ErrNotExist) {
		cfg.Log.Warn("cannot read the list of pulled images; they will not be removed", "error", err)
	}
	c.loadBuilds()
	return c
}

// Run collects images until ctx ends.
func (c *Collector) Run(ctx context.Context) error {
	var nextExpiry time.Time
	isTagged := false
	rest := restPeriod{Min: checkEvery, Max: maxRest}
	for tick.Wait(ctx, checkEvery) == nil {
		isTagged = isTagged || c.tagRecorded(ctx) == nil
		if c.cfg.Expiry > 0 && !time.Now().Before(nextExpiry) {
			nextExpiry = time.Now().Add(expiryPeriod(c.cfg.Expiry))
			if err := c.expire(ctx); err != nil && ctx.Err() == nil {
				c.cfg.Log.Info("expired images cannot be determined", "error", err)
			}
		}
		c.relieve(ctx, &rest)
	}
	return ctx.Err()
}

// restPeriod delays the next collection while they do not free enough.
type restPeriod struct {
	backoff.Backoff
	until time.Time
}

func (r *restPeriod) end() {
	r.until = time.Time{}
	r.Reset()
}

// relieve frees space if it is low, unless that has just failed and nothing has been added since.
func (c *Collector) relieve(ctx context.Context, rest *restPeriod) {
	if c.hasGrown.Swap(false) {
		rest.end()
	}
	if c.cfg.Spare() < 0 && !time.Now().Before(rest.until) {
		c.free(ctx, 0)
		rest.until = time.Now().Add(rest.Next())
	}
	if c.cfg.Spare() >= 0 {
		rest.end()
	}
}

// candidates returns the recorded images that no user has tagged, oldest first.
func (c *Collector) candidates(images []engine.ListedImage) (ours []engine.ListedImage, request []assignment.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, img := range images {
		r, recorded := c.records[img.ID]
		if recorded && !slices.ContainsFunc(img.Tags, func(tag string) bool { return !slices.Contains(r.Names, tag) }) {
			ours = append(ours, img)
		}
	}
	slices.SortFunc(ours, func(a, b engine.ListedImage) int { return c.records[a.ID].At.Compare(c.records[b.ID].At) })
	for _, img := range ours {
		request = append(request, assignment.Image{ID: img.ID, Names: slices.Concat(img.Tags, img.Digests), BuiltID: c.records[img.ID].BuiltID})
	}
	return ours, request
}

// remove removes an image that has no children. The engine would refuse one that has, but only after it has lost its names.
func (c *Collector) remove(ctx context.Context, img engine.ListedImage) (removed bool) {
	c.removing.Lock()
	defer c.removing.Unlock()
	if _, used := c.used.Load(img.ID); used || c.awaitsAdoption() {
		return false
	}
	img.Tags = slices.Clone(img.Tags)
	if own := slices.Index(img.Tags, c.record(img.ID).ownTag(img.ID)); own > 0 {
		img.Tags[0], img.Tags[own] = img.Tags[own], img.Tags[0] // the first one stays if the removal fails
	}
	if err := c.cfg.Engine.RemoveUnusedImage(ctx, img); err != nil {
		if !errdefs.IsConflict(err) {
			c.cfg.Log.Warn("failed to remove an unused image", "image", img.ID, "error", err)
		}
		return false
	}
	c.cfg.Log.Info("removed an image", "image", img.ID, "tags", img.Tags)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.records, img.ID)
	c.saveLocked()
	return true
}

// countChildren returns how many images the classic builder has built on each image.
func countChildren(images []engine.ListedImage) map[string]int {
	children := map[string]int{}
	for _, img := range images {
		children[img.ParentID]++
	}
	return children
}
