package volume

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
)

// addUnrecorded searches the request's storage for locations that it does not name.
func (s *survey) addUnrecorded(ctx context.Context) {
	known := map[string]bool{}
	for _, l := range s.request.Locations {
		known[l.ID] = true
	}
	storages := slices.Clone(s.request.Shared)
	for _, path := range s.request.Paths {
		storages = append(storages, volumespec.Storage{Driver: volumespec.Directory, Path: path})
	}
	var all volumerpc.Inventory
	for _, storage := range storages {
		key := "scan " + storage.Server + storage.Path
		got, err := probe(ctx, &s.agent.probes, key, func() (volumerpc.Inventory, error) { return s.scan(ctx, storage, known) })
		// Other nodes can search shared storage, and a local disk may be gone for good.
		failed := err != nil && storage.Driver.Local() && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errUnmounted)
		all.Partial = all.Partial || failed || got.Partial
		all.Found, all.Copies = append(all.Found, got.Found...), append(all.Copies, got.Copies...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Partial, s.result.Copies = s.result.Partial || all.Partial, all.Copies
	s.result.Found = append(s.result.Found, all.Found[:min(len(all.Found), maxEngineVolumes)]...)
}

// scan returns the unknown locations of a storage as Found and Copies.
func (s *survey) scan(ctx context.Context, storage volumespec.Storage, known map[string]bool) (got volumerpc.Inventory, _ error) {
	at := func(id string) (place, error) {
		return s.agent.placeOf(ctx, volumespec.Location{ID: id, Storage: storage})
	}
	sample, err := at("any")
	if err != nil {
		return got, err
	}
	if err := s.agent.reach(ctx, sample); err != nil {
		return got, err
	}
	entries, err := os.ReadDir(sample.parent)
	for _, entry := range entries {
		p, err := at(entry.Name())
		if err != nil || known[p.ID] {
			continue
		}
		label := p.label()
		p = p.identify(label)
		if p.Driver == volumespec.Host {
			p = p.under(s.agent.hostPath(p.Path))
		}
		switch l, active, err := s.agent.driver(p).activeAs(ctx, p, s.lookUp); {
		case err != nil:
			got.Partial = true // it may be the newest copy of a volume
		case active:
			got.Found = append(got.Found, volumerpc.Found{Location: l, Active: true, Label: label.reported()})
		case !p.present():
		case p.lastName() != "" || label != nil && label.Trashed: // also a standby copy in the trash
			got.Found = append(got.Found, volumerpc.Found{Location: p.Location, Label: label.reported()})
		case s.request.Copies && p.Driver.Local():
			got.Copies = append(got.Copies, volumerpc.Copy{Location: p.Location, Incomplete: exists(p.file(copyingFile))})
		}
	}
	return got, err
}

// identify completes a place, of which only the directory is known, from its files.
func (p place) identify(label *storedLabel) place {
	p.EngineName = p.lastName()
	image, err := os.Stat(p.file(imageFile))
	switch {
	case err == nil:
		p.Driver, p.Size = volumespec.XFS, image.Size()
	case label != nil && label.InPlace:
		p.Storage = volumespec.Storage{Driver: volumespec.Host, Path: label.HostPath}
		p.External = true
		p.EngineName = label.Name
	case label != nil && label.Identity != "" && p.EngineName == "":
		p.Driver, p.EngineName, p.Identity = volumespec.Docker, cmp.Or(label.EngineName, label.Name), label.Identity
	case exists(p.file(recordFile)):
		p.Driver = volumespec.Docker
	}
	return p
}
