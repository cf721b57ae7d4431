package images

import (
	"context"
	"slices"

	"shoal/api/usage"
	"shoal/worker/engine"
)

// purpose is why an image is on a node. A layer that images share counts for the lowest value, which keeps it longest.
type purpose int

const (
	inUse purpose = iota
	foreign
	kept
	reclaimable
	cached
	purposes // their number
)

// LayerSizesFunc is Engine.LayerSizes.
type LayerSizesFunc func(ctx context.Context, imageID string) (map[string]int64, error)

// Space divides the engine's images and build cache by what they are for. It asks the leader which are unused.
func (c *Collector) Space(ctx context.Context, measured engine.DiskUsage, layersOf LayerSizesFunc) (space usage.Space, _ error) {
	images, err := c.classify(ctx, measured.RunningImages)
	if err != nil {
		return space, err
	}
	sizes, err := sizesByPurpose(ctx, images, measured.Images, layersOf)
	if err != nil {
		return space, err
	}
	space = usage.Space{
		ImagesInUse: sizes[inUse], ImagesKept: sizes[kept], ImagesReclaimable: sizes[reclaimable],
		BuildCache: sizes[cached], ForeignImages: sizes[foreign],
	}
	isForeign := foreignRecords(c.buildSpans(), measured.BuildCache)
	for _, r := range measured.BuildCache {
		if isForeign[r.ID] {
			space.ForeignBuildCache += r.Size
		} else {
			space.BuildCache += r.Size
		}
	}
	return space, nil
}

// classify returns the IDs of the images by purpose. It leaves out the steps that are part of other images.
func (c *Collector) classify(ctx context.Context, running map[string]bool) (ids [purposes][]string, _ error) {
	all, err := c.list(ctx)
	if err != nil {
		return ids, err
	}
	ours, request := c.candidates(all)
	unused, err := c.askUnused(ctx, request)
	if err != nil {
		return ids, err
	}
	children := countChildren(all)
	for _, img := range all {
		p := reclaimable
		switch {
		case running[img.ID]:
			p = inUse
		case isUnnamed(img) && children[img.ID] > 0:
			continue
		case !contains(ours, img.ID):
			p = foreign
		case !slices.Contains(unused, img.ID):
			p = kept
		case c.record(img.ID).isStep():
			p = cached
		}
		ids[p] = append(ids[p], img.ID)
	}
	return ids, nil
}

func sizesByPurpose(ctx context.Context, images [purposes][]string, totals map[string]int64, layersOf LayerSizesFunc) (sizes [purposes]int64, _ error) {
	counted := map[string]bool{}
	for p, ids := range images {
		for _, id := range ids {
			layers, err := layersOf(ctx, id)
			if err != nil {
				return sizes, err
			}
			for key, size := range scaled(layers, id, totals[id]) {
				if !counted[key] {
					sizes[p] += size
				}
				counted[key] = true
			}
		}
	}
	return sizes, nil
}

// scaled makes the sizes of an image's layers add up to its total, if that is known. The containerd
// image store also keeps layers compressed, which their sizes leave out.
func scaled(layers map[string]int64, id string, total int64) map[string]int64 {
	if len(layers) == 0 { // the image has no history
		return map[string]int64{id: total}
	}
	var sum int64
	for _, size := range layers {
		sum += size
	}
	factor := float64(max(total, sum)) / float64(sum)
	for key, size := range layers {
		layers[key] = int64(float64(size) * factor)
	}
	return layers
}
