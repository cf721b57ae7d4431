// Package imagegc records the images that shoal puts on a node. It removes those that the
// leader confirms to be unused, when disk space is low or when they have expired.
package imagegc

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

	"shoal/api/assignment"
	"shoal/internal/backoff"
	"shoal/worker/engine"
)

const (
	checkEvery = 15 * time.Second
	// restFor limits the load that a node with a permanently full disk puts on the leader.
	restFor     = 5 * time.Minute
	callTimeout = time.Minute
)

// Engine is what a Collector needs of a Docker Engine.
type Engine interface {
	Image(ctx context.Context, ref string) (engine.Image, error)
	Images(ctx context.Context) ([]engine.ListedImage, error)
	RemoveUnusedImage(ctx context.Context, img engine.ListedImage) error
}

// Config configures a Collector. All fields but Expiry are required.
type Config struct {
	Engine Engine
	File   string      // holds the records
	Low    func() bool // reports whether free space is below the threshold
	// Unused asks the leader which images may be removed.
	Unused func(context.Context, []assignment.Image) (ids []string, err error)
	// Expiry is how long an unused image stays; 0: until disk space is low.
	Expiry time.Duration
	Log    *slog.Logger
}

// Collector removes unused images.
type Collector struct {
	cfg      Config
	removing sync.RWMutex
	used     sync.Map // IDs that tasks have looked up since the last collection began
	fetching atomic.Int64

	mu      sync.Mutex
	records map[string]record // by image ID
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
	return c
}

// Run collects images until ctx ends.
func (c *Collector) Run(ctx context.Context) error {
	period := checkEvery
	if c.cfg.Expiry > 0 {
		period = min(period, expiryPeriod(c.cfg.Expiry))
	}
	var restUntil, nextExpiry time.Time
	for backoff.Pause(ctx, period) == nil {
		if c.cfg.Expiry > 0 && !time.Now().Before(nextExpiry) {
			nextExpiry = time.Now().Add(expiryPeriod(c.cfg.Expiry))
			if err := c.expire(ctx); err != nil && ctx.Err() == nil {
				c.cfg.Log.Info("expired images cannot be determined", "error", err)
			}
		}
		if time.Now().Before(restUntil) || !c.cfg.Low() {
			continue
		}
		if err := c.collect(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Log.Warn("disk space is low, but unused images cannot be determined", "error", err)
		}
		if c.cfg.Low() {
			restUntil = time.Now().Add(restFor)
		}
	}
	return ctx.Err()
}

func (c *Collector) collect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.used.Clear() // the leader knows the revisions of the tasks that exist now
	images, err := c.list(ctx)
	if err != nil {
		return err
	}
	images, request := c.candidates(slices.DeleteFunc(images, c.isOriginal))
	if len(images) == 0 {
		return nil
	}
	unused, err := c.cfg.Unused(ctx, request)
	if err != nil {
		return err
	}
	for _, img := range images {
		if slices.Contains(unused, img.ID) && c.cfg.Low() && ctx.Err() == nil {
			c.remove(ctx, img)
		}
	}
	return nil
}

func (c *Collector) isOriginal(img engine.ListedImage) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.records[img.ID].Original
}

// candidates returns the recorded images that no user has tagged, oldest first.
func (c *Collector) candidates(images []engine.ListedImage) (ours []engine.ListedImage, request []assignment.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, img := range images {
		r, recorded := c.records[img.ID]
		if recorded && !slices.ContainsFunc(img.Tags, func(tag string) bool { return !slices.Contains(r.Names, tag) }) {
			ours = append(ours, img)
			request = append(request, assignment.Image{ID: img.ID, Names: slices.Concat(img.Tags, img.Digests), BuiltID: r.BuiltID})
		}
	}
	slices.SortFunc(ours, func(a, b engine.ListedImage) int { return c.records[a.ID].At.Compare(c.records[b.ID].At) })
	return ours, request
}

func (c *Collector) remove(ctx context.Context, img engine.ListedImage) (removed bool) {
	c.removing.Lock()
	defer c.removing.Unlock()
	if _, used := c.used.Load(img.ID); used {
		return false
	}
	if err := c.cfg.Engine.RemoveUnusedImage(ctx, img); err != nil {
		if !errdefs.IsConflict(err) {
			c.cfg.Log.Warn("failed to remove an unused image", "image", img.ID, "error", err)
		}
		return false
	}
	c.cfg.Log.Info("removed an unused image", "image", img.ID, "tags", img.Tags)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.records, img.ID)
	c.saveLocked()
	return true
}
