package images

import (
	"context"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/worker/engine"
)

// expiryPeriod returns how often the leader is asked which images are unused.
func expiryPeriod(expiry time.Duration) time.Duration {
	return min(max(expiry/4, time.Second), time.Hour)
}

// expire removes the images that no kept revision has used for Config.Expiry, even their last copies.
func (c *Collector) expire(ctx context.Context) error {
	c.collecting.Lock()
	defer c.collecting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for {
		expired, err := c.findExpired(ctx)
		if err != nil {
			return err
		}
		freedParent := false
		for _, img := range expired {
			if c.remove(ctx, img) && img.ParentID != "" {
				freedParent = true
			}
		}
		if !freedParent {
			return nil
		}
	}
}

func (c *Collector) findExpired(ctx context.Context) ([]engine.ListedImage, error) {
	c.used.Clear() // the leader knows the revisions of the tasks that exist now
	all, err := c.list(ctx)
	if err != nil {
		return nil, err
	}
	images, request := c.candidates(all)
	unused, err := c.askUnused(ctx, request)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	changed := c.noteUnusedLocked(unused, now)
	children := countChildren(all)
	images = slices.DeleteFunc(images, func(img engine.ListedImage) bool {
		since := c.records[img.ID].UnusedSince
		isExpired := !since.IsZero() && now.Sub(since) >= c.cfg.Expiry
		return !isExpired || children[img.ID] > 0
	})
	for _, img := range images {
		changed = c.expireParentLocked(img) || changed
	}
	if changed {
		c.saveLocked()
	}
	return images, nil
}

// askUnused returns the IDs of the images that no revision uses.
func (c *Collector) askUnused(ctx context.Context, request []assignment.Image) ([]string, error) {
	if len(request) == 0 {
		return nil, nil
	}
	for i, img := range request { // as a mere name, it does not make the leader keep the last copy
		if img.BuiltID != "" {
			request[i].Names = append(img.Names, img.BuiltID)
			request[i].BuiltID = ""
		}
	}
	return c.cfg.Unused(ctx, request)
}

// noteUnusedLocked starts the expiry of the unused images, and ends that of the others.
func (c *Collector) noteUnusedLocked(unused []string, now time.Time) (changed bool) {
	for id, r := range c.records {
		_, wasNeeded := c.used.Load(id)
		isUnused := slices.Contains(unused, id) && !wasNeeded
		isCache := isUnused && r.isStep() // later builds may use it, so it expires only with an image
		if isCache || isUnused != r.UnusedSince.IsZero() {
			continue
		}
		r.UnusedSince = time.Time{}
		if isUnused {
			r.UnusedSince = now
		}
		c.records[id] = r
		changed = true
	}
	return changed
}

// expireParentLocked lets the previous step of a build expire with its image.
func (c *Collector) expireParentLocked(img engine.ListedImage) (changed bool) {
	parent, isRecorded := c.records[img.ParentID]
	if !isRecorded || !parent.isStep() || !parent.UnusedSince.IsZero() {
		return false
	}
	parent.UnusedSince = c.records[img.ID].UnusedSince
	c.records[img.ParentID] = parent
	return true
}
