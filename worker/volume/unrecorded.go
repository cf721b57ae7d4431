package volume

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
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
	var found []volumerpc.Found
	partial := false
	for _, storage := range storages {
		key := "scan " + storage.Server + storage.Path
		list, err := probe(ctx, &s.agent.probes, key, func() ([]volumerpc.Found, error) { return s.scan(ctx, storage, known) })
		// Other nodes can search shared storage, and a local disk may be gone for good.
		partial = partial || err != nil && storage.Driver.Local() && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errUnmounted)
		found = append(found, list...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Partial = s.result.Partial || partial
	for _, f := range found[:min(len(found), maxEngineVolumes)] {
		s.result.Found = append(s.result.Found, f)
		if l := f.Location; f.Active && l.Driver.Local() && l.Driver != volumespec.Docker {
			s.result.Unrecorded = append(s.result.Unrecorded, l)
		}
	}
}

// scan returns the unknown locations of a storage that are or were active.
func (s *survey) scan(ctx context.Context, storage volumespec.Storage, known map[string]bool) (found []volumerpc.Found, _ error) {
	at := func(id string) (place, error) {
		return s.agent.placeOf(ctx, volumespec.Location{ID: id, Storage: storage})
	}
	sample, err := at("any")
	if err != nil {
		return nil, err
	}
	if err := s.agent.reach(ctx, sample); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(sample.parent)
	for _, entry := range entries {
		p, err := at(entry.Name())
		if err != nil || known[p.ID] {
			continue
		}
		label := p.label()
		p = p.identify(label)
		l, active, err := p.activeAs(ctx, s.lookUp)
		if err != nil {
			continue
		}
		if !active {
			l = p.Location
		}
		if active || p.present() && p.lastName() != "" {
			found = append(found, volumerpc.Found{Location: l, Active: active, Label: label.reported()})
		}
	}
	return found, err
}

// identify completes a place, of which only the directory is known, from its files.
func (p place) identify(label *storedLabel) place {
	p.EngineName = p.lastName()
	image, err := os.Stat(p.file(imageFile))
	switch {
	case err == nil:
		p.Driver, p.Size = volumespec.XFS, image.Size()
	case label != nil && label.Identity != "" && p.EngineName == "":
		p.Driver, p.EngineName, p.Identity = volumespec.Docker, label.Name, label.Identity
	case exists(p.file(recordFile)):
		p.Driver = volumespec.Docker
	}
	return p
}
