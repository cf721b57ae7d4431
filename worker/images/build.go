package images

import (
	"context"
	"slices"
	"time"

	"shoal/internal/backoff"
	"shoal/worker/engine"
)

const (
	// maxGrowth bounds the space that is freed in advance. A disk that takes larger builds has enough
	// space below the threshold to free the rest during the build.
	maxGrowth = 512 << 20
	// adoptionTime is how long no image is removed after a build, unless its result is adopted sooner.
	adoptionTime = 5 * time.Second
	adoptionPoll = 50 * time.Millisecond
)

// Build frees space if it is low, calls build, and records what that has left as shoal's, also if it fails.
// It returns the error of build. The built image must be passed to Adopt, by build or right after it.
// If space is low afterwards, Run frees it within a second.
func (c *Collector) Build(ctx context.Context, build func() error) error {
	c.makeRoom(ctx)
	c.building.Add(1)
	defer c.building.Add(-1)
	c.hasGrown.Store(true)
	defer c.hasGrown.Store(true)
	before, listErr := c.list(ctx)
	spare := c.cfg.Spare()
	start := time.Now()

	err := build()

	c.noteBuild(span{Start: start, End: time.Now()}, spare-c.cfg.Spare(), err == nil)
	if listErr == nil { // else the images are of unknown origin, and count as the user's
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout) // a cancelled build leaves images too
		defer cancel()
		c.recordLeftovers(ctx, before, start)
	}
	return err
}

func (c *Collector) makeRoom(ctx context.Context) {
	margin := c.buildMargin()
	if c.cfg.Spare() >= margin {
		return
	}
	for c.awaitsAdoption() {
		if backoff.Pause(ctx, adoptionPoll) != nil {
			return
		}
	}
	c.free(ctx, margin)
}

// buildMargin returns the space that a build like the recent ones needs: a layer exists twice while it is committed.
func (c *Collector) buildMargin() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return 2 * c.builds.growth
}

func (c *Collector) noteBuild(ran span, growth int64, succeeded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fading := c.builds.growth / 8 * 7
	c.builds.growth = min(max(growth, fading), maxGrowth)
	isAdopted := !c.builds.adoptedAt.Before(ran.Start)
	if succeeded && !isAdopted {
		c.builds.adoptBy = ran.End.Add(adoptionTime)
	}
	c.builds.spans = append(c.builds.spans, ran)
	c.saveBuildsLocked()
}

// awaitsAdoption reports whether a build has just succeeded. With the cache, its result can be any image.
func (c *Collector) awaitsAdoption() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Before(c.builds.adoptBy)
}

// recordLeftovers records the steps that the classic builder has created, and the images that were pulled as
// bases. Any other new image may be one that a user has pulled or built meanwhile.
func (c *Collector) recordLeftovers(ctx context.Context, before []engine.ListedImage, start time.Time) {
	after, err := c.list(ctx)
	if err != nil {
		c.cfg.Log.Warn("cannot list the images of a build; they will not be removed", "error", err)
		return
	}
	added := slices.DeleteFunc(after, func(img engine.ListedImage) bool { return contains(before, img.ID) })
	steps := map[string]record{}
	for _, img := range added {
		isBuilt := !img.Created.Before(start.Truncate(time.Second))
		if isUnnamed(img) && isBuilt {
			steps[img.ID] = record{At: time.Now()}
		}
	}
	c.recordNew(steps)
	for _, img := range added {
		isPulled := len(img.Digests) > 0 && img.ParentID == "" && c.record(img.ID).At.IsZero()
		if isPulled && c.isBase(ctx, img, added) {
			c.recordNew(map[string]record{img.ID: {At: time.Now(), Names: slices.Concat(img.Tags, img.Digests)}})
			c.keep(ctx, img.ID)
		}
	}
}

// recordNew adds records, but replaces none.
func (c *Collector) recordNew(records map[string]record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count := len(c.records)
	for id, r := range records {
		if _, isRecorded := c.records[id]; !isRecorded {
			c.records[id] = r
		}
	}
	if len(c.records) > count {
		c.saveLocked()
	}
}

// isBase reports whether one of the added images is built on base. Those of BuildKit have no parent, but its layers.
func (c *Collector) isBase(ctx context.Context, base engine.ListedImage, added []engine.ListedImage) bool {
	if countChildren(added)[base.ID] > 0 {
		return true
	}
	lower, err := c.cfg.Engine.Image(ctx, base.ID)
	if err != nil || len(lower.Layers) == 0 {
		return false
	}
	return slices.ContainsFunc(added, func(img engine.ListedImage) bool {
		if !c.record(img.ID).Original {
			return false
		}
		built, err := c.cfg.Engine.Image(ctx, img.ID)
		return err == nil && slices.Equal(lower.Layers, built.Layers[:min(len(built.Layers), len(lower.Layers))])
	})
}

// recordStepsLocked records the unnamed images that the classic builder has left for the earlier steps of an
// image. The engine's own pruning is not used for them, because one could be a kept revision's.
func (c *Collector) recordStepsLocked(id string, all []engine.ListedImage) {
	byID := map[string]engine.ListedImage{}
	for _, img := range all {
		byID[img.ID] = img
	}
	for {
		parent, exists := byID[byID[id].ParentID]
		if _, isRecorded := c.records[parent.ID]; isRecorded || !exists || !isUnnamed(parent) {
			return
		}
		c.records[parent.ID] = record{At: c.records[id].At}
		id = parent.ID
	}
}

func isUnnamed(img engine.ListedImage) bool { return len(img.Tags) == 0 && len(img.Digests) == 0 }
