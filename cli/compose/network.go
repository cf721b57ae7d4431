package compose

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/compose/internal/writer"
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
	case strings.HasPrefix(s.NetworkMode, types.ServicePrefix), strings.HasPrefix(s.NetworkMode, types.ContainerPrefix):
		c.fail(p, "%q: tasks cannot share a network namespace: attach both services to the same network", s.NetworkMode)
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
	driver := n.Driver
	if driver == "bridge" {
		c.note(p.next("driver"), `stack networks span all nodes: using "overlay" instead of "bridge"`)
		driver = ""
	}
	if cmp.Or(driver, "overlay") != "overlay" {
		c.fail(p.next("driver"), `driver %q is node-local: use "overlay" or omit it`, driver)
	}
	out := network.CreateOptions{
		Driver: "overlay", Labels: c.labelled(n.Labels), Options: n.DriverOpts,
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
		out.IPAM.Config = append(out.IPAM.Config, network.IPAMConfig{Subnet: pool.Subnet, IPRange: pool.IPRange, Gateway: pool.Gateway})
	}
	return out
}

// maxPortProblems stops the checks of ports early: one mistake in a range repeats
// for each of its ports, and finding the line of each searches the whole file.
const maxPortProblems = 100

// ports returns those that take effect. As in Docker's stacks, a later file replaces the
// target of a published port.
func (c *converter) ports(p path, s types.ServiceConfig) (out []types.ServicePortConfig) {
	if len(s.Ports) > 0 && (s.NetworkMode == "host" || s.NetworkMode == "none") {
		c.note(p.next("ports"), "ignored: ports cannot be published with network_mode: %s", s.NetworkMode)
		return nil
	}
	earlier := map[string]int{}
	for _, port := range s.Ports {
		key := port.Published + "/" + port.Protocol
		if i, ok := earlier[key]; ok && port.Published != "" && len(c.in.files) > 1 && c.in.rendered == nil {
			out[i] = port
			continue
		}
		earlier[key], out = len(out), append(out, port)
	}
	return out
}

func (c *converter) endpoint(p path, mode string, ports []types.ServicePortConfig) *swarm.EndpointSpec {
	c.oneOf(p.next("deploy", "endpoint_mode"), strings.ToLower(mode), "vip", "dnsrr")
	out := &swarm.EndpointSpec{Mode: swarm.ResolutionMode(strings.ToLower(mode)), Ports: []swarm.PortConfig{}}
	p = p.next("ports")
	for _, port := range ports {
		if len(c.report.problems) >= maxPortProblems {
			break
		}
		text := strconv.FormatUint(uint64(port.Target), 10)
		c.oneOf(p, port.Protocol, "tcp", "udp", "sctp")
		c.oneOf(p, port.Mode, "ingress", "host")
		if ip, err := netip.ParseAddr(port.HostIP); port.HostIP != "" && (err != nil || !ip.IsUnspecified()) {
			c.failAt(p, port.HostIP, "cannot publish on %s only, because ports are published on all addresses of all nodes: remove the address, or remove the port if only other services use it", port.HostIP)
		}
		published, err := strconv.ParseUint(cmp.Or(port.Published, "0"), 10, 16)
		switch {
		case strings.Contains(port.Published, "-"):
			c.failAt(p, port.Published, "cannot publish one container port on range %s: use a single port or ranges of equal size", port.Published)
		case err != nil:
			c.failAt(p, port.Published, "invalid port %q: must be 1 to 65535", port.Published)
		case port.Target == 0 || port.Target > 65535:
			c.failAt(p, text, "invalid container port %d: must be 1 to 65535", port.Target)
		case out.Mode == swarm.ResolutionModeDNSRR && port.Mode != "host":
			c.failAt(p, text, `endpoint_mode "dnsrr" cannot publish port %d on the routing mesh: set mode: host or remove endpoint_mode`, port.Target)
		case port.Protocol == "sctp" && port.Mode != "host":
			c.failAt(p, text, "sctp ports require mode: host")
		}
		out.Ports = append(out.Ports, swarm.PortConfig{
			Name: port.Name, Protocol: swarm.PortConfigProtocol(port.Protocol), TargetPort: port.Target,
			PublishedPort: uint32(published), PublishMode: swarm.PortConfigPublishMode(port.Mode), //nolint:gosec // 16 bits
		})
	}
	slices.SortStableFunc(out.Ports, func(a, b swarm.PortConfig) int {
		return cmp.Or(cmp.Compare(a.PublishedPort, b.PublishedPort), cmp.Compare(a.TargetPort, b.TargetPort), cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.PublishMode, b.PublishMode))
	})
	return out
}

// checkPorts refuses two services on one port: the second one could never start.
func (c *converter) checkPorts(services []stackspec.Service) {
	taken := map[string]string{}
	for _, s := range services {
		key := strings.TrimPrefix(s.Name, c.stack+"_")
		mine := map[string]bool{}
		for _, port := range s.EndpointSpec.Ports {
			number := strconv.FormatUint(uint64(port.PublishedPort), 10)
			id := fmt.Sprintf("%s/%s", number, cmp.Or(string(port.Protocol), "tcp"))
			switch other := taken[id]; {
			case port.PublishedPort == 0, len(c.report.problems) >= maxPortProblems:
				continue
			case mine[id]:
				c.failAt(at("services", key, "ports"), number, "port %s is published twice: remove one", id)
			case other != "" && port.PublishMode != "host":
				c.failAt(at("services", key, "ports"), number, "port %s is already published by service %s: choose another port", id, other)
			}
			mine[id] = true
			if port.PublishMode != "host" {
				taken[id] = key
			}
		}
	}
}
