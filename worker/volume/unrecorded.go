package volume

import (
	"context"
	"os"
	"slices"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
)

// unrecorded returns the active locations below the request's paths that it does not name.
// Paths that hang or cannot be read are left out.
func (a *Agent) unrecorded(ctx context.Context, r volumerpc.InventoryRequest) (found []volumespec.Location) {
	known := map[string]bool{}
	for _, l := range r.Locations {
		known[l.ID] = true
	}
	for _, path := range r.Paths {
		list, _ := probe(ctx, &a.probes, "scan "+path, func() ([]volumespec.Location, error) { return a.scan(ctx, path, known) })
		found = slices.Concat(found, list)
	}
	return found[:min(len(found), maxEngineVolumes)]
}

func (a *Agent) scan(ctx context.Context, path string, known map[string]bool) (found []volumespec.Location, _ error) {
	at := func(id string) (place, error) {
		return a.placeOf(ctx, volumespec.Location{ID: id, Storage: volumespec.Storage{Driver: volumespec.Directory, Path: path}})
	}
	sample, err := at("any")
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(sample.parent)
	for _, entry := range entries {
		p, err := at(entry.Name())
		if err != nil || known[p.ID] {
			continue
		}
		if image, err := os.Stat(p.file(imageFile)); err == nil {
			p.Driver, p.Size = volumespec.XFS, image.Size()
		}
		if p.EngineName = p.activeName(); p.EngineName != "" {
			found = append(found, p.Location)
		}
	}
	return found, err
}
