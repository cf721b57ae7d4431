package images

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/worker/engine"
)

// deployTime is how long the newest build of an image waits for its revision, while a deploy builds the others.
const deployTime = time.Hour

// free removes what it may until margin bytes are spare.
func (c *Collector) free(ctx context.Context, margin int64) {
	if err := c.collect(ctx, margin); err != nil && ctx.Err() == nil {
		c.cfg.Log.Warn("disk space is low, but unused images cannot be determined", "error", err)
	}
}

// collect removes the build cache, then unused images, and then those of the oldest revisions.
func (c *Collector) collect(ctx context.Context, margin int64) error {
	c.collecting.Lock()
	defer c.collecting.Unlock()
	isLow := func() bool { return c.cfg.Spare() < margin }
	if !isLow() {
		return nil
	}
	cache := c.ownCache(ctx)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.prune(ctx, leastUsed(cache, margin-c.cfg.Spare()))
	if isLow() {
		c.prune(ctx, cache)
	}
	if !isLow() {
		return nil
	}
	queue, err := c.findDispensable(ctx)
	if err != nil {
		return err
	}
	for isLow() && !c.awaitsAdoption() && ctx.Err() == nil {
		img, ok := queue.next(c.building.Load() > 0)
		if !ok {
			break
		}
		if c.vacate(ctx, img) && c.remove(ctx, img) {
			queue.removed(img)
			c.prune(ctx, cache) // it may be all that holds the image's layers now
		}
	}
	return nil
}

func (c *Collector) vacate(ctx context.Context, img engine.ListedImage) (isVacant bool) {
	if c.cfg.Vacate == nil {
		return true
	}
	err := c.cfg.Vacate(ctx, img.ID)
	if err != nil {
		c.cfg.Log.Warn("failed to remove the containers of an old image", "image", img.ID, "error", err)
	}
	return err == nil
}

// findDispensable asks the leader which images may go.
func (c *Collector) findDispensable(ctx context.Context) (*removalQueue, error) {
	c.used.Clear() // the leader knows the revisions of the tasks that exist now
	all, err := c.list(ctx)
	if err != nil {
		return nil, err
	}
	queue := &removalQueue{children: countChildren(all), orphans: map[string]bool{}}
	images, request := c.candidates(all)
	if len(images) == 0 {
		return queue, nil
	}
	for i := range request {
		request[i].LowSpace = true
	}
	ids, err := c.cfg.Unused(ctx, request)
	if err != nil {
		return nil, err
	}
	awaited := c.awaitedImages()
	for _, id := range ids {
		i := slices.IndexFunc(images, func(img engine.ListedImage) bool { return img.ID == id })
		switch {
		case i < 0 || slices.Contains(awaited, id):
		case c.record(id).isStep():
			queue.steps = append(queue.steps, images[i])
		default:
			queue.images = append(queue.images, images[i])
		}
	}
	return queue, nil
}

// awaitedImages returns the IDs of the newest builds and uploads, which may have no revision yet.
func (c *Collector) awaitedImages() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	newest := map[string]string{}
	for id, r := range c.records {
		if !r.Original || r.isStep() || time.Since(r.At) > deployTime {
			continue
		}
		stacks := strings.Join(slices.Sorted(maps.Keys(r.Uploads)), ",")
		key := fmt.Sprint(r.repository(), " ", stacks)
		if r.At.After(c.records[newest[key]].At) {
			newest[key] = id
		}
	}
	return slices.Collect(maps.Values(newest))
}

// removalQueue has the images that may be removed, in that order.
type removalQueue struct {
	steps, images []engine.ListedImage
	children      map[string]int  // by image ID
	orphans       map[string]bool // the parents of removed images
}

// next takes the first image without children. A running build may need a step that nothing is built
// on, such as the last one of a stage, so only the steps of removed images go meanwhile.
func (q *removalQueue) next(isBuilding bool) (engine.ListedImage, bool) {
	for i, step := range q.steps {
		isSafe := !isBuilding || q.orphans[step.ID]
		if isSafe && q.children[step.ID] == 0 {
			q.steps = slices.Delete(q.steps, i, i+1)
			return step, true
		}
	}
	for i, img := range q.images {
		if q.children[img.ID] == 0 {
			q.images = slices.Delete(q.images, i, i+1)
			return img, true
		}
	}
	return engine.ListedImage{}, false
}

func (q *removalQueue) removed(img engine.ListedImage) {
	q.children[img.ParentID]--
	q.orphans[img.ParentID] = true
}
