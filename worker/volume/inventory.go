package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/worker/engine"
)

const (
	// maxEngineVolumes limits Inventory.Engine and Inventory.Remote. Locations are examined regardless.
	maxEngineVolumes = 1000
	measureInterval  = time.Minute
)

// Inventory implements volumerpc.Agent. It walks no directory tree and waits at most
// probeTime for storage that hangs.
func (a *Agent) Inventory(ctx context.Context, r volumerpc.InventoryRequest) (volumerpc.Inventory, error) {
	engineDir, parent, err := a.roots(ctx)
	if err != nil {
		return volumerpc.Inventory{}, err
	}
	users, err := a.engine.VolumeUsers(ctx, "")
	if err != nil {
		return volumerpc.Inventory{}, fmt.Errorf("list containers: %w", err)
	}
	s := &survey{agent: a, request: r, engineDir: engineDir, parent: parent, inUse: map[string]bool{}}
	s.result = volumerpc.Inventory{Tools: tools(), Space: map[string]volumerpc.Space{}, Locations: map[string]volumerpc.Observation{}}
	s.result.Problems = map[string]string{}
	for _, u := range users {
		for name := range u.Writable {
			s.inUse[name] = true
		}
	}
	var group sync.WaitGroup
	for key, places := range a.byStorage(ctx, r.Locations) {
		group.Go(func() { s.examineAll(ctx, key, places) })
	}
	for _, path := range r.Paths {
		group.Go(func() { s.addSpace(ctx, path) })
	}
	group.Go(func() { s.result.Remote = a.remoteVolumes(ctx) })
	group.Go(func() { s.addUnrecorded(ctx) })
	group.Go(func() { s.result.Plugins = a.drivers.Report(ctx) })
	s.result.Disks = diskRecords(parent)
	list, err := s.plainVolumes(ctx)
	group.Wait()
	s.mu.Lock() // a probe that timed out is still running
	defer s.mu.Unlock()
	s.result.Engine = list
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.samples, func(_ string, s sample) bool { return time.Since(s.at) > 10*measureInterval })
	maps.DeleteFunc(a.written, func(id string, _ time.Time) bool { return !slices.Contains(r.Dated, id) })
	return s.result, err
}

func tools() (found []string) {
	for _, program := range []string{volumerpc.Rsync, volumerpc.Restic, "mkfs.xfs"} {
		if _, err := findTool(program); err == nil {
			found = append(found, packageOf(program))
		}
	}
	return found
}

// byStorage groups valid locations by what may hang.
func (a *Agent) byStorage(ctx context.Context, locations []volumespec.Location) map[string][]place {
	groups := map[string][]place{}
	for _, l := range locations {
		p, err := a.placeOf(ctx, l)
		if err != nil {
			continue
		}
		key := p.storage()
		if l.Traits().Opaque {
			key = "plugin " + l.Plugin
		}
		groups[key] = append(groups[key], p)
	}
	return groups
}

// survey is one call of Inventory.
type survey struct {
	agent             *Agent
	request           volumerpc.InventoryRequest
	engineDir, parent string
	inUse             map[string]bool // by engine name

	mu     sync.Mutex
	result volumerpc.Inventory
}

func (s *survey) addSpace(ctx context.Context, path string) {
	dir := cmp.Or(s.agent.hostPath(path), s.parent)
	got, err := probe(ctx, &s.agent.probes, dir, func() (volumerpc.Space, error) {
		if path == "" && !exists(dir) {
			return space(filepath.Dir(dir))
		}
		if path != "" {
			if err := s.agent.checkDisk(ctx, filepath.Clean(dir), false); err != nil {
				return volumerpc.Space{}, err
			}
		}
		return space(dir)
	})
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.result.Space[path] = got
	}
}

// finding is an examined location. data is empty if it cannot be measured.
type finding struct {
	volumerpc.Observation
	place place
	data  string
	found *volumerpc.Found
}

func (s *survey) examineAll(ctx context.Context, key string, places []place) {
	found, err := probeNamed(ctx, &s.agent.probes, key, places[0].storageName(), func() (found []finding, _ error) {
		if err := s.agent.reach(ctx, places[0]); err != nil {
			return nil, err
		}
		for _, p := range places {
			f, err := s.agent.driver(p).examine(ctx, p, s)
			if err == nil {
				err = s.compare(ctx, &f)
			}
			if err == nil {
				found = append(found, f)
			} else if p.Traits().Plain { // the engine did not respond, or the record is unreadable
				s.markPartial()
			}
		}
		return found, nil
	})
	if err != nil {
		s.agent.cfg.Log.Debug("cannot examine volumes", "storage", key, "error", err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.result.Partial = s.result.Partial || places[0].Driver.Local() && !errors.Is(err, errUnmounted)
		for _, p := range places {
			s.result.Problems[p.ID] = err.Error()
		}
		return
	}
	s.agent.addUsage(key, found)
	s.addLastWrites(ctx, found)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range found {
		s.result.Locations[f.place.ID] = f.Observation
		if f.found != nil {
			s.result.Found = append(s.result.Found, *f.found)
		}
	}
}

func (s *survey) markPartial() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Partial = true
}

// cachedVolume is valid while the engine's directory for the volume has that identity.
type cachedVolume struct {
	engine.Volume
	shell string
}

// lookUp is findPlain for volumes of the local driver. It avoids asking the engine, which
// would wait for every plugin and every mounted file server.
func (s *survey) lookUp(ctx context.Context, name string) (*plainVolume, error) {
	a := s.agent
	release, err := a.holdStill(ctx, name)
	if err != nil {
		return nil, err
	}
	defer release()
	shell, err := identityOf(filepath.Join(s.engineDir, name))
	if shell == "" || name == "" {
		return nil, err
	}
	a.mu.Lock()
	cached := a.known[name]
	a.mu.Unlock()
	if cached.shell != shell {
		v, err := probe(ctx, &a.probes, "volume "+name, func() (*engine.Volume, error) { return a.findVolume(a.stopped, name) })
		if v == nil {
			return nil, err
		}
		cached = cachedVolume{*v, shell}
		a.mu.Lock()
		a.known[name] = cached
		a.mu.Unlock()
	}
	// The volume is empty until Activate has moved the staged data into it.
	if id := cached.Labels[stagedLabel]; id != "" && isDir(filepath.Join(s.parent, id, dataDir)) {
		return nil, nil
	}
	return identify(cached.Volume)
}

func (s *survey) plainVolumes(ctx context.Context) (list []volumerpc.EngineVolume, _ error) {
	entries, err := os.ReadDir(s.engineDir)
	if err != nil {
		return nil, fmt.Errorf("list volumes: %w", err)
	}
	names := map[string]bool{}
	for _, entry := range entries {
		name := entry.Name()
		names[name] = true
		if !entry.IsDir() || volumerpc.IsAnonymous(name) || len(list) == maxEngineVolumes {
			continue
		}
		if v, err := s.lookUp(ctx, name); err == nil && v.matches("") && volumespec.OnLocalDisk(v.Driver, v.Options) {
			isExternal := len(v.Options) > 0 && !isProtected(v.Volume)
			list = append(list, volumerpc.EngineVolume{Name: name, Identity: v.identity, External: isExternal})
		}
	}
	s.agent.mu.Lock()
	defer s.agent.mu.Unlock()
	maps.DeleteFunc(s.agent.known, func(name string, _ cachedVolume) bool { return !names[name] })
	return list, nil
}

// remoteVolumes names the volumes that are not on a local disk. Only the engine's list has
// those of plugins. If that hangs or is incomplete, earlier names are kept.
func (a *Agent) remoteVolumes(ctx context.Context) []string {
	_, _ = probe(ctx, &a.probes, "volume list", func() (struct{}, error) {
		list, complete, err := a.engine.Volumes(a.stopped)
		var names []string
		for _, v := range list {
			if !volumerpc.IsAnonymous(v.Name) && v.Labels[locationLabel] == "" && !volumespec.OnLocalDisk(v.Driver, v.Options) {
				names = append(names, v.Name)
			}
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		if !complete {
			names = append(names, a.remote...)
		}
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		a.remote = names[:min(len(names), maxEngineVolumes)]
		return struct{}{}, err
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.remote)
}

// sample is the last attempt to measure a location.
type sample struct {
	at   time.Time
	used *int64
	// setAside changes when the data goes to the trash, where an outdated size would suggest that it is empty.
	setAside bool
}

// addUsage fills in the last samples, and renews the old ones in the background.
func (a *Agent) addUsage(key string, found []finding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var due []finding
	for i, f := range found {
		if f.data == "" {
			continue
		}
		last := a.samples[f.place.ID]
		if last.setAside != f.SetAside {
			last = sample{}
		}
		found[i].Used = last.used
		if time.Since(last.at) >= measureInterval {
			due = append(due, f)
		}
	}
	if len(due) == 0 {
		return
	}
	a.probes.start("measure "+key, func() {
		for _, f := range due {
			used, err := a.used(a.stopped, f)
			s := sample{at: time.Now(), setAside: f.SetAside}
			if err == nil {
				s.used = &used
			}
			a.mu.Lock()
			a.samples[f.place.ID] = s
			a.mu.Unlock()
		}
	})
}

// used counts the overhead of an image too, so that a full one reaches its size.
func (a *Agent) used(ctx context.Context, f finding) (int64, error) {
	p := f.place
	if !p.hasImage() {
		u, err := measure(ctx, f.data)
		return u.Allocated, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	ctx, release, err := a.locks.acquire(ctx, reading, p.ID)
	if err != nil {
		return 0, err
	}
	defer release()
	if err := a.open(ctx, p); err != nil {
		return 0, err
	}
	image, err := os.Stat(p.file(imageFile))
	if err != nil {
		return 0, err
	}
	s, err := space(p.data)
	return image.Size() - s.Free, err
}
