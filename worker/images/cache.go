package images

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

// maxSpans bounds the builds that are remembered. The cache of earlier ones counts as the user's.
const maxSpans = 2000

// buildLog is what a Collector knows of builds.
type buildLog struct {
	// spans say which of BuildKit's records are shoal's. Records have no labels, and listing
	// them before and after each build would take too long.
	spans  []span
	growth int64 // the bytes that recent builds have taken
	// adoptBy is set while the result of a build awaits Adopt, which was last called at adoptedAt.
	adoptBy, adoptedAt time.Time
}

// span is the time during which a build ran.
type span struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

func (s span) created(r engine.CacheRecord) bool {
	return !r.CreatedAt.Before(s.Start) && !r.CreatedAt.After(s.End)
}

// foreignRecords returns the IDs of the records that shoal's builds have not created, and of those that they are built on.
// The latter stay as long as the user's do, such as the layers of a base image that both use.
func foreignRecords(spans []span, records []engine.CacheRecord) map[string]bool {
	parents := map[string][]string{}
	var pending []string
	for _, r := range records {
		parents[r.ID] = r.Parents
		if !slices.ContainsFunc(spans, func(s span) bool { return s.created(r) }) {
			pending = append(pending, r.ID)
		}
	}
	foreign := map[string]bool{}
	for n := 0; n < len(pending); n++ {
		if id := pending[n]; !foreign[id] {
			foreign[id] = true
			pending = append(pending, parents[id]...)
		}
	}
	return foreign
}

func (c *Collector) buildSpans() []span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.builds.spans)
}

// ownCache returns the records of shoal's builds, least recently used first. It forgets the builds that have none.
func (c *Collector) ownCache(ctx context.Context) []engine.CacheRecord {
	spans := c.buildSpans()
	if len(spans) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	records, err := c.cfg.Engine.BuildCache(ctx)
	if err != nil {
		c.cfg.Log.Warn("disk space is low, but the build cache cannot be listed", "error", err)
		return nil
	}
	slices.SortFunc(records, func(a, b engine.CacheRecord) int { return a.LastUsedAt.Compare(b.LastUsedAt) })
	c.mu.Lock()
	defer c.mu.Unlock()
	count := len(c.builds.spans)
	c.builds.spans = slices.DeleteFunc(c.builds.spans, func(s span) bool {
		return slices.Contains(spans, s) && !slices.ContainsFunc(records, s.created)
	})
	if len(c.builds.spans) < count {
		c.saveBuildsLocked()
	}
	isForeign := foreignRecords(spans, records)
	return slices.DeleteFunc(records, func(r engine.CacheRecord) bool { return isForeign[r.ID] })
}

// leastUsed returns as many of the first records as have size bytes together.
func leastUsed(records []engine.CacheRecord, size int64) []engine.CacheRecord {
	for i, r := range records {
		if size <= 0 {
			return records[:i]
		}
		size -= r.Size
	}
	return records
}

func (c *Collector) prune(ctx context.Context, records []engine.CacheRecord) {
	ids := make([]string, len(records))
	for i, r := range records {
		ids[i] = r.ID
	}
	if err := c.cfg.Engine.PruneBuildCache(ctx, ids); err != nil {
		c.cfg.Log.Warn("failed to remove the build cache", "error", err)
	}
}

func (c *Collector) buildsFile() string {
	return filepath.Join(filepath.Dir(c.cfg.File), "builds.json")
}

func (c *Collector) loadBuilds() {
	data, err := os.ReadFile(c.buildsFile())
	if err == nil {
		err = json.Unmarshal(data, &c.builds.spans)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.cfg.Log.Warn("cannot read the list of builds; their cache will not be removed", "error", err)
	}
}

// saveBuildsLocked only logs a failure, as saveLocked does.
func (c *Collector) saveBuildsLocked() {
	c.builds.spans = c.builds.spans[max(0, len(c.builds.spans)-maxSpans):]
	data, err := json.Marshal(c.builds.spans)
	if err == nil {
		err = durable.Write(c.buildsFile(), data)
	}
	if err != nil {
		c.cfg.Log.Warn("failed to save the list of builds", "error", err)
	}
}
