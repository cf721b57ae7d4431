package adopt

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// networks are those of the container, by name.
func (a *adoption) networks() (out []swarm.NetworkAttachmentConfig) {
	mode := a.container.HostConfig.NetworkMode
	switch {
	case mode.IsContainer():
		a.refuse("sharing another container's network is not supported because tasks can run on different nodes")
		return nil
	case mode.IsHost(), mode.IsNone():
		return []swarm.NetworkAttachmentConfig{{Target: string(mode)}}
	case a.container.NetworkSettings == nil:
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(a.container.NetworkSettings.Networks)) {
		endpoint := a.container.NetworkSettings.Networks[name]
		n := swarm.NetworkAttachmentConfig{Target: name}
		if !builtIn(name) {
			for _, alias := range endpoint.Aliases {
				if alias != a.key && !slices.Contains(n.Aliases, alias) && !a.ownName(alias) {
					n.Aliases = append(n.Aliases, alias)
				}
			}
			n.Aliases = append(n.Aliases, a.key) // the last one, as in Docker
		}
		if i := endpoint.IPAMConfig; i != nil && cmp.Or(i.IPv4Address, i.IPv6Address) != "" {
			a.note("static address %s on network %s is omitted: connect by service name, or add ipv4_address and the network's subnet to the file", cmp.Or(i.IPv4Address, i.IPv6Address), name)
		}
		out = append(out, n)
	}
	return out
}

// ownName: compose and the engine make aliases of the container's names too.
func (a *adoption) ownName(alias string) bool {
	id := a.container.ID
	return "/"+alias == a.container.Name || alias == id || len(id) > 12 && alias == id[:12]
}

func (a *adoption) ports() (out []swarm.PortConfig, bound []runspec.Port) {
	for port, bindings := range a.container.HostConfig.PortBindings {
		for _, b := range bindings {
			published, err := strconv.ParseUint(cmp.Or(b.HostPort, "0"), 10, 16)
			if err != nil {
				a.refuse("published port %q is not a number", b.HostPort)
				continue
			}
			p := swarm.PortConfig{
				Protocol: swarm.PortConfigProtocol(port.Proto()), TargetPort: uint32(port.Int()), //nolint:gosec // a port
				PublishedPort: uint32(published), PublishMode: swarm.PortConfigPublishModeIngress,
			}
			if ip, err := netip.ParseAddr(b.HostIP); err == nil && !ip.IsUnspecified() {
				bound = append(bound, runspec.Port{HostIP: ip, PublishedPort: p.PublishedPort, TargetPort: p.TargetPort, Protocol: p.Protocol})
			} else if !slices.Contains(out, p) { // one for each family
				out = append(out, p)
			}
		}
	}
	slices.SortFunc(out, func(a, b swarm.PortConfig) int {
		return cmp.Or(cmp.Compare(a.PublishedPort, b.PublishedPort), cmp.Compare(a.TargetPort, b.TargetPort), cmp.Compare(a.Protocol, b.Protocol))
	})
	slices.SortFunc(bound, runspec.Port.Compare)
	return out, bound
}

// mounts are those of the container. What an engine has of its own holds the
// service where that is.
func (a *adoption) mounts() (out []mount.Mount) {
	asked := map[string]mount.Mount{}
	for _, m := range a.container.HostConfig.Mounts {
		asked[m.Target] = m
	}
	if len(a.container.HostConfig.VolumesFrom) > 0 {
		a.refuse("volumes_from is not supported: list the volumes explicitly")
	}
	for _, p := range a.container.Mounts {
		m := mount.Mount{Type: p.Type, Source: p.Source, Target: p.Destination, ReadOnly: !p.RW}
		given := asked[p.Destination]
		m.BindOptions, m.VolumeOptions, m.TmpfsOptions = given.BindOptions, given.VolumeOptions, given.TmpfsOptions
		if p.Type == mount.TypeVolume {
			m.Source = a.volume(p)
		}
		if m.Source == "" && a.declared(p.Destination) {
			continue // the image asks for it anyway
		}
		a.local = a.local || m.Source != ""
		out = append(out, m)
	}
	for _, m := range a.container.HostConfig.Mounts {
		if m.Type == mount.TypeTmpfs && !slices.ContainsFunc(out, func(o mount.Mount) bool { return o.Target == m.Target }) {
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b mount.Mount) int { return cmp.Compare(a.Target, b.Target) })
	return out
}

// volume is the name of one, "" if the engine has made it up.
func (a *adoption) volume(p container.MountPoint) string {
	const made = 64 // characters of such a name
	if len(p.Name) != made {
		return p.Name
	}
	a.note("the volume at %s is anonymous: its data is not migrated", p.Destination)
	return ""
}

func (a *adoption) declared(path string) bool {
	if a.image.Config == nil {
		return false
	}
	_, ok := a.image.Config.Volumes[path]
	return ok
}
