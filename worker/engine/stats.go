package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

// Stats is one reading of a container's resource counters.
type Stats struct {
	CPU    time.Duration // consumed since the container started
	Memory int64         // working set in bytes
}

// WorkingSet returns the memory usage that `docker stats` shows: without the page
// cache that the kernel reclaims first.
func WorkingSet(usage, inactiveFile int64) int64 {
	if inactiveFile < usage {
		return usage - inactiveFile
	}
	return usage
}

// Stats reads the counters of a running container once.
func (e *Engine) Stats(ctx context.Context, id string) (Stats, error) {
	response, err := e.client().ContainerStatsOneShot(ctx, id)
	if err != nil {
		return Stats{}, kind(err)
	}
	defer response.Body.Close()
	var got container.StatsResponse
	if err := json.NewDecoder(response.Body).Decode(&got); err != nil {
		return Stats{}, kind(err)
	}
	if got.Read.IsZero() { // the engine responds with zeros for a stopped container
		return Stats{}, notRunning(id)
	}
	inactive, v1 := got.MemoryStats.Stats["total_inactive_file"]
	if !v1 {
		inactive = got.MemoryStats.Stats["inactive_file"]
	}
	//nolint:gosec // the kernel's counters fit in 63 bits
	return Stats{CPU: time.Duration(got.CPUStats.CPUUsage.TotalUsage), Memory: WorkingSet(int64(got.MemoryStats.Usage), int64(inactive))}, nil
}

func notRunning(id string) error {
	return fmt.Errorf("container %s is not running: %w", id, errdefs.ErrConflict)
}
