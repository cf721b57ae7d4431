package compose

import (
	"cmp"
	"maps"
	"os"
	posix "path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/mount"
)

func (c *converter) mounts(p path, volumes []types.ServiceVolumeConfig) []mount.Mount {
	out := make([]mount.Mount, 0, len(volumes))
	for _, v := range volumes {
		m := mount.Mount{
			Type: mount.Type(v.Type), Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly, Consistency: mount.Consistency(v.Consistency),
		}
		switch letter := c.letterVolume(v); {
		case letter != "":
			c.failAt(p, v.Target, "Compose reads %s: as a Windows drive: give the volume a longer name, or use the long syntax with source and target", letter)
			continue
		case !posix.IsAbs(v.Target) && !strings.Contains(v.Target, "{{"):
			c.failAt(p, v.Target, "container path %q must be absolute", v.Target)
		case posix.Clean(v.Target) == "/":
			c.failAt(p, v.Target, "cannot mount over /: use a subdirectory")
		case slices.ContainsFunc(out, func(o mount.Mount) bool { return posix.Clean(o.Target) == posix.Clean(v.Target) }):
			c.failAt(p, v.Target, "%s is mounted twice: remove one", v.Target)
		}
		if stray := strayOptions(v); stray != "" {
			c.failAt(p, v.Target, "%s options do not apply to type %s: remove them", stray, v.Type)
		}
		switch v.Type {
		case types.VolumeTypeBind:
			c.bind(p, v, &m)
		case types.VolumeTypeVolume, "":
			c.volume(p, v, &m)
		case types.VolumeTypeCluster:
			c.clusterVolume(p, v, &m)
		case types.VolumeTypeTmpfs:
			if v.Source != "" {
				c.failAt(p, v.Target, "a tmpfs has no source: remove it")
			}
			if t := v.Tmpfs; t != nil {
				m.TmpfsOptions = &mount.TmpfsOptions{SizeBytes: int64(t.Size), Mode: os.FileMode(t.Mode)}
			}
		default:
			c.failAt(p, v.Target, "unsupported mount type %s: use bind, volume, cluster or tmpfs", v.Type)
		}
		out = append(out, m)
	}
	return out
}

// letterVolume returns the volume of a mount such as v:/data or v:/data:ro, which the parser has taken for a path on a drive.
func (c *converter) letterVolume(v types.ServiceVolumeConfig) string {
	name, _, isCut := strings.Cut(cmp.Or(v.Source, v.Target), ":/")
	_, isDeclared := c.p.Volumes[name]
	isVolume := v.Source == "" || isDeclared
	if !isCut || len(name) != 1 || !isVolume || posix.IsAbs(v.Target) {
		return ""
	}
	return name
}

// strayOptions names options that belong to another type of mount.
func strayOptions(v types.ServiceVolumeConfig) string {
	switch {
	case v.Bind != nil && v.Type != types.VolumeTypeBind && v.Bind.Propagation+v.Bind.Recursive != "":
		return "bind"
	case v.Volume != nil && v.Type != types.VolumeTypeVolume && v.Type != "":
		return "volume"
	case v.Tmpfs != nil && v.Type != types.VolumeTypeTmpfs:
		return "tmpfs"
	}
	return ""
}

func (c *converter) bind(p path, v types.ServiceVolumeConfig, m *mount.Mount) {
	if v.Bind == nil {
		return
	}
	o := mount.BindOptions{Propagation: mount.Propagation(v.Bind.Propagation), CreateMountpoint: c.createsExplicitly(p, v)}
	if o.Propagation != "" && !slices.Contains(mount.Propagations, o.Propagation) {
		c.failAt(p, v.Target, "propagation %q is not allowed: use private, rprivate, shared, rshared, slave or rslave", o.Propagation)
	}
	switch v.Bind.Recursive {
	case "disabled":
		o.NonRecursive = true
	case "writable":
		o.ReadOnlyNonRecursive = true
	case "readonly":
		o.ReadOnlyForceRecursive = true
	}
	// The short form has none in Docker's stacks.
	if o != (mount.BindOptions{}) || c.origin.has(p, "target", v.Target, "bind") {
		m.BindOptions = &o
	}
}

func (c *converter) volume(p path, v types.ServiceVolumeConfig, m *mount.Mount) {
	if v.Source == "" {
		return
	}
	top, ok := c.p.Volumes[v.Source]
	if !ok {
		c.failAt(p, v.Source, "undefined volume %s: declare it under top-level volumes, or start a path with ./", v.Source)
		return
	}
	m.Source = c.scope(v.Source, top.Name)
	o := &mount.VolumeOptions{}
	if v.Volume != nil {
		o.NoCopy, o.Subpath = v.Volume.NoCopy, v.Volume.Subpath
		if o.Subpath != "" && !filepath.IsLocal(o.Subpath) {
			c.failAt(p, v.Target, "subpath %q must be inside the volume", o.Subpath)
		}
	}
	m.VolumeOptions = o
	if bool(top.External) {
		if top.Name == "" {
			m.Source = v.Source
		}
		c.external.Volumes = append(c.external.Volumes, m.Source)
		if labels := c.volumeLabels[v.Source]; len(labels) > 0 {
			o.Labels = maps.Clone(labels)
		}
		return
	}
	o.Labels = c.labelled(top.Labels)
	maps.Copy(o.Labels, c.volumeLabels[v.Source])
	if v.Volume != nil {
		maps.Copy(o.Labels, c.labelled(types.Labels(v.Volume.Labels)))
	}
	if (top.Driver != "" || top.DriverOpts != nil) && !hasClaim(top) { // the driver of x-cluster-spec is a class
		o.DriverConfig = &mount.Driver{Name: top.Driver, Options: top.DriverOpts}
	}
}

// clusterVolume converts a mount of Docker's type cluster, whose source is a claim or group:NAME.
func (c *converter) clusterVolume(p path, v types.ServiceVolumeConfig, m *mount.Mount) {
	m.ClusterOptions = &mount.ClusterOptions{}
	switch top := c.p.Volumes[v.Source]; {
	case strings.HasPrefix(v.Source, "group:"):
	case bool(top.External):
		m.Source = cmp.Or(top.Name, v.Source)
		c.external.Volumes = append(c.external.Volumes, m.Source)
	case hasClaim(top):
		m.Source = c.scope(v.Source, top.Name)
	default:
		c.failAt(p, v.Target, "the source of a cluster mount must be a claim: declare it under top-level volumes with x-claim or external: true")
	}
}
