package imagegc

import (
	"context"
	"slices"
	"time"

	"shoal/worker/engine"
)

const (
	// maxGrowth bounds the space that is freed in advance. A disk that takes larger builds has enough
	// space below the threshold to free the rest during the build.
	maxGrowth = 512 << 20
	// adoptionTime is how long no image is removed after a build, unless its result is adopted sooner.
	adoptionTime = 10 * time.Second
)

// Build frees space if it is low, calls build, and records what that has left as shoal's, also if it fails.
// It returns the error of build. The caller passes the built image to Adopt. If space is low
// afterwards, Run frees it within a second.
func (c *Collector) Build(ctx context.Context, build func() error) error {
	if margin := c.buildMargin(); c.cfg.Spare() < margin {
		c.free(ctx, margin)
	}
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
	if succeeded {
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

// recordLeftovers records the steps that the classic builder has created, and the images that it has pulled for
// them. Any other new image may be one that a user has pulled or built meanwhile.
func (c *Collector) recordLeftovers(ctx context.Context, before []engine.ListedImage, start time.Time) {
	after, err := c.list(ctx)
	if err != nil {
		c.cfg.Log.Warn("cannot list the images of a build; they will not be removed", "error", err)
		return
	}
	added := slices.DeleteFunc(after, func(img engine.ListedImage) bool { return contains(before, img.ID) })
	children := countChildren(added)
	var bases []string
	c.mu.Lock()
	for _, img := range added {
		_, isRecorded := c.records[img.ID]
		isBuilt := !img.Created.Before(start.Truncate(time.Second))
		isPulled := len(img.Digests) > 0 && img.ParentID == ""
		switch {
		case isRecorded:
		case isUnnamed(img) && isBuilt:
			c.records[img.ID] = record{At: time.Now()}
		case isPulled && children[img.ID] > 0:
			c.records[img.ID] = record{At: time.Now(), Names: slices.Concat(img.Tags, img.Digests)}
			bases = append(bases, img.ID)
		}
	}
	if len(added) > 0 {
		c.saveLocked()
	}
	c.mu.Unlock()
	for _, id := range bases {
		c.keep(ctx, id)
	}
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
