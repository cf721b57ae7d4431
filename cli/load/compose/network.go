package compose

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/cli/load/compose/writer"
)

// keysOf are the keys of the networks that a service is on.
func keysOf(s types.ServiceConfig) []string {
	switch {
	case s.NetworkMode != "":
		return nil
	case len(s.Networks) == 0:
		return []string{writer.DefaultNetwork}
	}
	return slices.Sorted(maps.Keys(s.Networks))
}

func (c *converter) attachments(p path, key string, s types.ServiceConfig) []swarm.NetworkAttachmentConfig {
	if s.NetworkMode != "" {
		return c.networkMode(p.next("network_mode"), s)
	}
	out := []swarm.NetworkAttachmentConfig{}
	for _, name := range keysOf(s) {
		n, ok := c.p.Networks[name]
		if !ok && name != writer.DefaultNetwork {
			c.fail(p.next("networks", name), "undefined network: declare it under top-level networks")
			continue
		}
		on := swarm.NetworkAttachmentConfig{Target: c.networkName(name, n)}
		on.Aliases = c.aliases(key, name, on.Target, s)
		out = append(out, on)
	}
	slices.SortFunc(out, func(a, b swarm.NetworkAttachmentConfig) int { return cmp.Compare(a.Target, b.Target) })
	return out
}

// addresses returns the static addresses of a service.
func (c *converter) addresses(p path, s types.ServiceConfig) (out []runspec.Address) {
	for key, on := range s.Networks {
		if on == nil {
			continue
		}
		for field, text := range map[string]string{"ipv4_address": on.Ipv4Address, "ipv6_address": on.Ipv6Address} {
			switch ip, err := netip.ParseAddr(text); {
			case text == "":
			case err != nil || ip.Is4() != (field == "ipv4_address"):
				c.fail(p.next("networks", key, field), "%q is not an IPv%c address", text, field[3])
			default:
				out = append(out, runspec.Address{Network: c.networkName(key, c.p.Networks[key]), IP: ip})
			}
		}
	}
	slices.SortFunc(out, runspec.Address.Compare)
	return out
}

// aliases are the names that a service has on a network.
func (c *converter) aliases(key, name, target string, s types.ServiceConfig) (out []string) {
	given := s.Networks[name]
	if given != nil {
		out = slices.Clone(given.Aliases)
	}
	if !container.NetworkMode(target).IsUserDefined() { // predefined ones have no names
		return out
	}
	for _, alias := range append(slices.Clone(c.linked[key][name]), s.ContainerName) {
		if alias != "" && alias != key && !slices.Contains(out, alias) {
			out = append(out, alias)
		}
	}
	if given.ServiceNameAliasEnabled() {
		out = append(out, key) // the last one, as in Docker
	}
	return out
}

func (c *converter) networkMode(p path, s types.ServiceConfig) []swarm.NetworkAttachmentConfig {
	switch {
	case len(s.Networks) > 0:
		c.fail(p, "conflicts with networks: remove one")
	case strings.HasPrefix(s.NetworkMode, types.ServicePrefix):
		c.fail(p, "%q: that service is undefined or disabled, or refers back to this one", s.NetworkMode)
	case strings.HasPrefix(s.NetworkMode, types.ContainerPrefix):
		c.fail(p, "%q: tasks cannot join another container: use service:NAME", s.NetworkMode)
	case !slices.Contains([]string{"host", "bridge", "none"}, s.NetworkMode):
		c.fail(p, `%q is not allowed: use "host", "bridge" or "none"; list other networks under networks`, s.NetworkMode)
	}
	return []swarm.NetworkAttachmentConfig{{Target: s.NetworkMode}}
}

func (c *converter) networkName(key string, n types.NetworkConfig) string {
	if bool(n.External) {
		return cmp.Or(n.Name, key)
	}
	return c.scope(key, n.Name)
}

// networks are those that a service is on: as in Docker, others are not made.
func (c *converter) networks() (out []network.CreateRequest) {
	used := map[string]bool{}
	for _, s := range c.p.Services {
		for _, key := range keysOf(s) {
			used[key] = true
		}
	}
	names := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(used)) {
		n, ok := c.p.Networks[key]
		if !ok && key != writer.DefaultNetwork {
			continue // told at the service
		}
		p := at("networks", key)
		name := c.networkName(key, n)
		if other, ok := names[name]; ok && !c.sharesExternal(key, other) {
			c.fail(p, "network %s has the same name, %s: rename one", other, name)
		}
		names[name] = key
		if bool(n.External) {
			if container.NetworkMode(name).IsUserDefined() {
				c.external.Networks = append(c.external.Networks, name)
			}
			continue
		}
		out = append(out, network.CreateRequest{Name: name, CreateOptions: c.network(p, n)})
	}
	return out
}

func (c *converter) network(p path, n types.NetworkConfig) network.CreateOptions {
	driver := strings.ToLower(n.Driver)
	if driver == "bridge" {
		c.note(p.next("driver"), `stack networks span all nodes: using "overlay" instead of "bridge"`)
		driver = ""
	}
	c.oneOf(p.next("driver"), driver, "overlay", "macvlan", "ipvlan")
	out := network.CreateOptions{
		Driver: cmp.Or(driver, "overlay"), Labels: c.labelled(n.Labels), Options: n.DriverOpts,
		Internal: n.Internal, Attachable: n.Attachable, EnableIPv4: n.EnableIPv4, EnableIPv6: n.EnableIPv6,
	}
	if cmp.Or(n.Ipam.Driver, "default") != "default" {
		c.fail(p.next("ipam", "driver"), "IPAM driver %q is not supported: remove it", n.Ipam.Driver)
	}
	if n.Ipam.Driver != "" || len(n.Ipam.Config) > 0 {
		out.IPAM = &network.IPAM{Driver: n.Ipam.Driver}
	}
	for i, pool := range n.Ipam.Config {
		if pool == nil {
			continue
		}
		if _, err := netip.ParsePrefix(pool.Subnet); err != nil && pool.Subnet != "" {
			c.fail(p.next("ipam", "config").item(i).next("subnet"), "invalid subnet %q: use CIDR notation, such as 10.20.0.0/24", pool.Subnet)
		}
		out.IPAM.Config = append(out.IPAM.Config, network.IPAMConfig{Subnet: pool.Subnet, IPRange: pool.IPRange, Gateway: pool.Gateway, AuxAddress: pool.AuxiliaryAddresses})
	}
	return out
}
