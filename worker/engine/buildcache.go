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
	Size                  int64    // in bytes; 0 if it is an image's layer
	Parents               []string // the IDs of the records that it is built on
}

// BuildCache lists BuildKit's cache. Engine 20.10 measures all volumes and containers too, which can take long.
func (e *Engine) BuildCache(ctx context.Context) ([]CacheRecord, error) {
	usage, err := e.systemDF(ctx, types.BuildCacheObject)
	if err != nil {
		return nil, err
	}
	return e.cacheRecords(ctx, usage)
}

// cacheSharesLayers reports whether a record that is marked as shared takes no space of its own. With the containerd
// image store, it has its own copy of the layer, and those of stages and failed builds have that mark too.
func (e *Engine) cacheSharesLayers(ctx context.Context) (bool, error) {
	info, err := e.client().Info(ctx)
	return !hasContainerdStore(info), kind(err)
}

func (e *Engine) cacheRecords(ctx context.Context, usage types.DiskUsage) (records []CacheRecord, _ error) {
	sharesLayers, err := e.cacheSharesLayers(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range usage.BuildCache {
		record := CacheRecord{ID: r.ID, CreatedAt: r.CreatedAt, LastUsedAt: r.CreatedAt, Size: r.Size, Parents: r.Parents}
		if parent := r.Parent; parent != "" { //nolint:staticcheck // Engine 20.10 reports no Parents
			record.Parents = append(record.Parents, parent)
		}
		if r.LastUsedAt != nil {
			record.LastUsedAt = *r.LastUsedAt
		}
		if r.Shared && sharesLayers {
			record.Size = 0
		}
		records = append(records, record)
	}
	return records, nil
}

// PruneBuildCache removes those of some records that take space, and that no build or other record needs.
func (e *Engine) PruneBuildCache(ctx context.Context, ids []string) error {
	const maxIDs = 5000 // they must fit in a URL
	if len(ids) == 0 {
		return nil
	}
	sharesLayers, err := e.cacheSharesLayers(ctx)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(ids, maxIDs) {
		byID := filters.NewArgs(filters.Arg("id", "^("+strings.Join(chunk, "|")+")$")) // it takes one regular expression
		if _, err := e.client().BuildCachePrune(ctx, build.CachePruneOptions{All: !sharesLayers, Filters: byID}); err != nil {
			return kind(err)
		}
	}
	return nil
}
