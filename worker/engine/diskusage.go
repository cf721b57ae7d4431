package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/versions"
	"github.com/opencontainers/go-digest"
)

// DiskUsage is what the engine has measured, in bytes.
type DiskUsage struct {
	WritableLayers, Volumes int64
	Images                  map[string]int64 // by ID, with the layers that they share
	BuildCache              []CacheRecord
	// RunningImages has the IDs of the images of running containers.
	RunningImages map[string]bool
}

// DiskUsage has the engine measure its objects, which reads the size of every file in its volumes.
func (e *Engine) DiskUsage(ctx context.Context) (DiskUsage, error) {
	got, err := e.systemDF(ctx)
	if err != nil {
		return DiskUsage{}, err
	}
	usage := DiskUsage{Images: map[string]int64{}, RunningImages: map[string]bool{}}
	for _, image := range got.Images {
		usage.Images[image.ID] = image.Size
	}
	for _, c := range got.Containers {
		usage.WritableLayers += c.SizeRw
		if c.State == container.StateRunning || c.State == container.StatePaused {
			usage.RunningImages[c.ImageID] = true
		}
	}
	for _, v := range got.Volumes {
		if v.UsageData != nil {
			usage.Volumes += max(v.UsageData.Size, 0) // -1: it is not in the data root
		}
	}
	usage.BuildCache, err = e.cacheRecords(ctx, got)
	return usage, err
}

// systemDF measures some kinds of objects, or all.
func (e *Engine) systemDF(ctx context.Context, kinds ...types.DiskUsageObject) (types.DiskUsage, error) {
	const concurrentVersion = "1.42" // older engines refuse a call while another runs
	version, err := e.APIVersion(ctx)
	if err != nil {
		return types.DiskUsage{}, err
	}
	if versions.LessThan(version, concurrentVersion) {
		e.measuring.Lock()
		defer e.measuring.Unlock()
	}
	usage, err := despiteRemovals(ctx, func() (types.DiskUsage, error) {
		return e.client().DiskUsage(ctx, types.DiskUsageOptions{Types: kinds})
	})
	return usage, kind(err)
}

// LayerSizes returns the sizes of an image's layers, and none if it is gone. The engine tells sizes only
// in the history, so a key stands for the history up to that layer. Images that share a layer have the same key.
func (e *Engine) LayerSizes(ctx context.Context, imageID string) (map[string]int64, error) {
	history, err := e.client().ImageHistory(ctx, imageID)
	if err != nil && !errdefs.IsNotFound(err) {
		return nil, kind(err)
	}
	sizes := map[string]int64{}
	key := ""
	for _, step := range slices.Backward(history) {
		if step.Size > 0 {
			key = digest.FromString(fmt.Sprintln(key, step.Created, step.Size, step.CreatedBy)).Encoded()
			sizes[key] = step.Size
		}
	}
	return sizes, nil
}
