package volume

import (
	"context"
	"path/filepath"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
)

// directoryDriver keeps the data in a directory, which containers mount through an engine
// volume that binds it. A preallocated directory is inside an image.
type directoryDriver struct{ agent *Agent }

func (d directoryDriver) layout(p place) (place, error) {
	if (p.External || p.Traits().HostMounted) && (p.Path == "" || filepath.Clean(p.Path) == "/") {
		return p, apierr.Invalid("location %s: Path must name a directory other than /", p.ID)
	}
	return p.under(d.agent.hostPath(p.Path)), nil
}

func (d directoryDriver) attach(ctx context.Context, p place) error {
	if p.inDefaultParent() {
		return nil
	}
	return d.agent.checkDisk(ctx, p.storage(), p.External)
}

func (d directoryDriver) create(ctx context.Context, p place) error {
	if p.External || exists(p.file(activeFile)) {
		return d.agent.open(ctx, p)
	}
	if err := p.makeDir(); err != nil {
		return err
	}
	if p.hasImage() {
		if err := d.agent.createImage(ctx, p); err != nil {
			return err
		}
	}
	return makeData(p.data)
}

func (d directoryDriver) activate(ctx context.Context, p place) (string, error) {
	if err := d.agent.open(ctx, p); err != nil {
		return "", err
	}
	if previous := p.activeName(); previous != p.EngineName {
		if err := d.agent.unbind(ctx, p, previous); err != nil {
			return "", err
		}
	}
	if err := d.agent.bind(ctx, p); err != nil || p.mountable() {
		return "", err
	}
	return "", durable.Write(p.file(activeFile), []byte(p.EngineName))
}

// mountable reports whether tasks may mount a directory under its engine name.
func (p place) mountable() bool { return p.External || p.activeName() == p.EngineName }

func (d directoryDriver) setAside(ctx context.Context, p place) error {
	if err := d.deactivate(ctx, p); err != nil || p.present() {
		return err
	}
	return p.missing()
}

func (d directoryDriver) remove(ctx context.Context, p place) error {
	if err := d.deactivate(ctx, p); err != nil {
		return err
	}
	return unmountImage(p)
}

func (d directoryDriver) deactivate(ctx context.Context, p place) error {
	for _, name := range []string{p.EngineName, p.activeName()} {
		if err := d.agent.unbind(ctx, p, name); err != nil {
			return err
		}
	}
	if !exists(p.file(activeFile)) {
		return nil
	}
	return rename(p.file(activeFile), p.file(asideFile))
}

func (d directoryDriver) verify(ctx context.Context, p place, _ bool) (string, error) {
	if err := d.agent.open(ctx, p); err != nil {
		return "", err
	}
	if !p.mountable() {
		return "", apierr.Precondition("its data has been set aside, or is not activated yet")
	}
	return p.data, d.agent.bind(ctx, p)
}

func (d directoryDriver) source(ctx context.Context, p place) (source, error) {
	s := source{p.data, p.activeName()}
	if p.External {
		s.engineName = p.EngineName
	}
	if err := d.agent.open(ctx, p); err != nil {
		return s, err
	}
	return s, d.agent.checkOldCopy(ctx, p)
}

func (directoryDriver) examine(_ context.Context, p place, s *survey) (finding, error) {
	if !p.present() {
		return finding{place: p}, ignoreNotFound(p.missing())
	}
	seen := volumerpc.Observation{Exists: true, Empty: p.External && isEmpty(p.data), InUse: s.inUse[p.mountSource()] && p.mountable()}
	return finding{Observation: seen, place: p, data: p.data}, nil
}

func (directoryDriver) activeAs(_ context.Context, p place, _ plainFinder) (volumespec.Location, bool, error) {
	p.EngineName = p.activeName()
	return p.Location, !p.External && p.EngineName != "", nil
}
