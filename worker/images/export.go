package images

import (
	"context"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"shoal/internal/docker/imagearchive"
)

// This file shares one export of an image among the nodes that fetch it. The engine
// always exports all layers, which takes longer than sending the few that a node lacks.

// keepFor is how long an export waits for another receiver, such as the next batch of an update.
const keepFor = 30 * time.Second

// ExportCache holds the exports that are in use, or were a moment ago.
type ExportCache struct {
	save func(ctx context.Context, imageID string) (*imagearchive.Archive, error)

	mu      sync.Mutex
	exports map[string]*export // by image ID
}

type export struct {
	saving  *semaphore.Weighted   // guards archive while there are readers
	archive *imagearchive.Archive // nil until a save has succeeded

	// Guarded by Cache.mu:
	readers int
	expiry  *time.Timer // set while there are no readers
}

// NewExportCache returns a Cache that calls save for the images that it lacks.
func NewExportCache(save func(ctx context.Context, imageID string) (*imagearchive.Archive, error)) *ExportCache {
	return &ExportCache{save: save, exports: map[string]*export{}}
}

// Open returns the archive of an image without its lowest layers. Call release after reading it.
func (c *ExportCache) Open(ctx context.Context, imageID string, without int) (archive io.Reader, release func(), _ error) {
	e := c.acquire(imageID)
	release = func() { c.release(imageID, e) }
	if err := c.fill(ctx, imageID, e); err != nil {
		release()
		return nil, nil, err
	}
	archive, _ = e.archive.Without(without)
	return archive, release, nil
}

// fill lets the next receiver try if the one that began the export has failed or left.
func (c *ExportCache) fill(ctx context.Context, imageID string, e *export) (err error) {
	if err := e.saving.Acquire(ctx, 1); err != nil {
		return err
	}
	defer e.saving.Release(1)
	if e.archive == nil {
		e.archive, err = c.save(ctx, imageID)
	}
	return err
}

func (c *ExportCache) acquire(imageID string) *export {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.exports[imageID]
	if e == nil {
		e = &export{saving: semaphore.NewWeighted(1)}
		c.exports[imageID] = e
	}
	if e.expiry != nil {
		e.expiry.Stop()
		e.expiry = nil
	}
	e.readers++
	return e
}

func (c *ExportCache) release(imageID string, e *export) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.readers--
	if e.readers == 0 {
		e.expiry = time.AfterFunc(keepFor, func() { c.expire(imageID, e) })
	}
}

func (c *ExportCache) expire(imageID string, e *export) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.readers > 0 || c.exports[imageID] != e { // the timer fired while it was being stopped
		return
	}
	delete(c.exports, imageID)
	if e.archive != nil {
		e.archive.Close()
	}
}
