package volume

import (
	"context"

	"shoal/api/volumespec"
	"shoal/internal/host/durable"
)

// hostDriver leaves the data in a directory of the user, which containers bind. It never creates, moves or deletes that.
type hostDriver struct{ directoryDriver }

func (d hostDriver) activate(ctx context.Context, p place) (string, error) {
	if err := d.agent.open(ctx, p); err != nil {
		return "", err
	}
	return "", durable.Remove(p.file(asideFile))
}

// setAside only notes that the directory is outdated, which a cluster that is restored from an earlier backup must learn.
func (hostDriver) setAside(_ context.Context, p place) error {
	if err := p.makeDir(); err != nil {
		return err
	}
	return durable.Write(p.file(asideFile), []byte(p.EngineName))
}

func (hostDriver) remove(context.Context, place) error { return nil }

func (d hostDriver) verify(ctx context.Context, p place, _ bool) (string, error) {
	return p.data, d.agent.open(ctx, p)
}

func (d hostDriver) source(ctx context.Context, p place) (source, error) {
	return source{data: p.data, engineName: p.Path}, d.agent.open(ctx, p)
}

func (hostDriver) activeAs(_ context.Context, p place, _ plainFinder) (volumespec.Location, bool, error) {
	return p.Location, !exists(p.file(asideFile)), nil
}

// hasLabel reports whether the node stores what the leader knows of a location.
func (p place) hasLabel() bool {
	return p.Driver == volumespec.Host || !p.External && !p.Traits().Opaque
}

// mountSource returns the volume name or the host path under which containers have a location.
func (p place) mountSource() string {
	if p.Driver == volumespec.Host {
		return p.Path
	}
	return p.EngineName
}
