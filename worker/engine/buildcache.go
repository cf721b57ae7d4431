package engine

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/filters"
)

// CacheRecord is an entry of BuildKit's cache.
type CacheRecord struct {
	ID                    string
	CreatedAt, LastUsedAt time.Time
	Size                  int64 // in bytes; 0 if an image has the same layer
}

// BuildCache lists BuildKit's cache. Engine 20.10 measures all volumes and containers too, which can take long.
func (e *Engine) BuildCache(ctx context.Context) ([]CacheRecord, error) {
	usage, err := e.client().DiskUsage(ctx, types.DiskUsageOptions{Types: []types.DiskUsageObject{types.BuildCacheObject}})
	return cacheRecords(usage), kind(err)
}

func cacheRecords(usage types.DiskUsage) (records []CacheRecord) {
	for _, r := range usage.BuildCache {
		record := CacheRecord{ID: r.ID, CreatedAt: r.CreatedAt, LastUsedAt: r.CreatedAt}
		if r.LastUsedAt != nil {
			record.LastUsedAt = *r.LastUsedAt
		}
		if !r.Shared {
			record.Size = r.Size
		}
		records = append(records, record)
	}
	return records
}

// PruneBuildCache removes those of some records that no build, image or other record needs.
func (e *Engine) PruneBuildCache(ctx context.Context, ids []string) error {
	const maxIDs = 5000 // they must fit in a URL
	for chunk := range slices.Chunk(ids, maxIDs) {
		byID := filters.NewArgs(filters.Arg("id", "^("+strings.Join(chunk, "|")+")$")) // it takes one regular expression
		if _, err := e.client().BuildCachePrune(ctx, build.CachePruneOptions{Filters: byID}); err != nil {
			return kind(err)
		}
	}
	return nil
}
