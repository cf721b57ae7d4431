package volume

import (
	"context"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// pluginDriver leaves the data to a Docker volume plugin.
type pluginDriver struct{ agent *Agent }

func (pluginDriver) layout(p place) (place, error) {
	if p.Plugin == "" {
		return p, apierr.Invalid("location %s: driver plugin requires Plugin", p.ID)
	}
	// A plugin's volume cannot be renamed, so its name must not depend on the claim's.
	p.EngineName, p.provider = "shoal-"+p.ID, "volume plugin "+p.Plugin
	return p.under(""), nil
}

func (pluginDriver) attach(context.Context, place) error { return nil }

func (d pluginDriver) create(ctx context.Context, p place) error {
	_, err := d.agent.engine.CreateVolume(ctx, p.engineVolume())
	return err
}

func (d pluginDriver) activate(ctx context.Context, p place) (string, error) {
	return "", d.find(ctx, p)
}

// setAside keeps the engine's volume, because removing it would delete the data.
func (d pluginDriver) setAside(ctx context.Context, p place) error {
	return d.agent.checkIdle(ctx, p.EngineName)
}

func (d pluginDriver) remove(ctx context.Context, p place) error {
	if err := d.find(ctx, p); err != nil {
		return err
	}
	return d.agent.removeVolume(ctx, p.EngineName)
}

func (d pluginDriver) verify(ctx context.Context, p place, _ bool) (string, error) {
	return "", d.find(ctx, p)
}

func (pluginDriver) source(_ context.Context, p place) (source, error) {
	return source{}, noTransfers(p)
}

func (d pluginDriver) examine(ctx context.Context, p place, s *survey) (finding, error) {
	err := d.find(ctx, p)
	seen := volumerpc.Observation{Exists: err == nil, InUse: s.inUse[p.EngineName]}
	return finding{Observation: seen, place: p}, ignoreNotFound(err)
}

func (pluginDriver) activeAs(_ context.Context, p place, _ plainFinder) (volumespec.Location, bool, error) {
	return p.Location, false, nil
}

// find is ErrNotFound only if the plugin responds and does not have the volume.
func (d pluginDriver) find(ctx context.Context, p place) error {
	v, err := d.agent.findVolume(ctx, p.EngineName)
	switch {
	case err != nil:
		return err
	case v != nil && v.Driver != p.Plugin && v.Driver != p.Plugin+":latest":
		return nameTaken(p.EngineName)
	case v != nil:
		return nil
	}
	if err := d.agent.engine.CheckVolumePlugin(ctx, p.Plugin); err != nil {
		return err
	}
	return notFound("plugin %s has no volume %s", p.Plugin, p.EngineName)
}

func noTransfers(p place) error {
	return apierr.Precondition("volumes of plugin %s cannot be copied by shoal; use the plugin's own tools", p.Plugin)
}
