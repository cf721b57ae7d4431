package compose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-connections/nat"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/publicport"
)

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
		if i, ok := earlier[key]; ok && port.Published != "" && len(c.in.files) > 1 && c.in.rendered == nil && overlap(hostIP(out[i]), hostIP(port)) {
			out[i] = port
			continue
		}
		earlier[key], out = len(out), append(out, port)
	}
	return out
}

// hostIP returns the one address on which a port is published, or zero for all.
func hostIP(port types.ServicePortConfig) netip.Addr {
	if ip, err := netip.ParseAddr(strings.Trim(port.HostIP, "[]")); err == nil && !ip.Unmap().IsUnspecified() {
		return ip.Unmap()
	}
	return netip.Addr{}
}

func overlap(a, b netip.Addr) bool { return a == b || !a.IsValid() || !b.IsValid() }

// published checks a port and returns the range of numbers on which it is published. As
// in Docker's stacks, every port of a range leads to the one container port.
func (c *converter) published(p path, mode swarm.ResolutionMode, port types.ServicePortConfig) (first, last uint64) {
	text, mesh := strconv.FormatUint(uint64(port.Target), 10), port.Mode != "host" && !hostIP(port).IsValid()
	c.oneOf(p, port.Protocol, "tcp", "udp", "sctp")
	c.oneOf(p, port.Mode, "ingress", "host")
	if _, err := netip.ParseAddr(strings.Trim(port.HostIP, "[]")); port.HostIP != "" && err != nil {
		c.failAt(p, port.HostIP, "invalid host address %q: use an IP address, such as 127.0.0.1", port.HostIP)
	}
	first, last, err := nat.ParsePortRange(cmp.Or(port.Published, "0"))
	switch {
	case err != nil:
		c.failAt(p, port.Published, "invalid port %q: must be 1 to 65535", port.Published)
	case port.Target == 0 || port.Target > 65535:
		c.failAt(p, text, "invalid container port %d: must be 1 to 65535", port.Target)
	case mode == swarm.ResolutionModeDNSRR && mesh:
		c.failAt(p, text, `endpoint_mode "dnsrr" cannot publish port %d on the routing mesh: set mode: host or remove endpoint_mode`, port.Target)
	case port.Protocol == "sctp" && mesh:
		c.failAt(p, text, "sctp ports require mode: host")
	}
	return first, last
}

// endpoint returns the ports that are published on all addresses, and those that are bound to one.
func (c *converter) endpoint(p path, mode string, ports []types.ServicePortConfig) (out *swarm.EndpointSpec, bound []runspec.Port) {
	c.oneOf(p.next("deploy", "endpoint_mode"), mode, "vip", "dnsrr")
	out = &swarm.EndpointSpec{Mode: swarm.ResolutionMode(mode), Ports: []swarm.PortConfig{}}
	for _, port := range ports {
		if len(c.report.problems) >= maxPortProblems {
			break
		}
		first, last := c.published(p.next("ports"), out.Mode, port)
		if c.portCount += last - first + 1; c.portCount > maxPorts {
			c.fail(p.next("ports"), "more than %d ports: publish fewer", maxPorts)
			break
		}
		for n := uint32(first); n <= uint32(last); n++ { //nolint:gosec // 16 bits
			protocol := swarm.PortConfigProtocol(port.Protocol)
			if ip := hostIP(port); ip.IsValid() {
				bound = append(bound, runspec.Port{HostIP: ip, PublishedPort: n, TargetPort: port.Target, Protocol: protocol})
				continue
			}
			out.Ports = append(out.Ports, swarm.PortConfig{
				Name: port.Name, Protocol: protocol, TargetPort: port.Target, PublishedPort: n, PublishMode: swarm.PortConfigPublishMode(port.Mode),
			})
		}
	}
	slices.SortFunc(bound, runspec.Port.Compare)
	slices.SortStableFunc(out.Ports, func(a, b swarm.PortConfig) int {
		return cmp.Or(cmp.Compare(a.PublishedPort, b.PublishedPort), cmp.Compare(a.TargetPort, b.TargetPort), cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.PublishMode, b.PublishMode))
	})
	return out, bound
}

// acceptPublicPorts records in labels the ports of databases that have the address 0.0.0.0, and refuses those that have none.
func (c *converter) acceptPublicPorts(p path, service string, written []types.ServicePortConfig, published []swarm.PortConfig, labels map[string]string) {
	for _, port := range publicport.Unaccepted(labels, published) {
		hasAddress := func(w types.ServicePortConfig) bool {
			return w.Target == port.TargetPort && w.HostIP != "" && !hostIP(w).IsValid()
		}
		switch {
		case slices.ContainsFunc(written, hasAddress):
			publicport.Accept(labels, port)
		case !c.in.describesRunningStack:
			c.failAt(p.next("ports"), strconv.FormatUint(uint64(port.TargetPort), 10), "%s", publicport.Refusal(service, port))
		}
	}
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
				c.failAt(c.pathOf(key).next("ports"), number, "port %s is published twice: remove one", id)
			case other != "" && port.PublishMode != "host":
				c.failAt(c.pathOf(key).next("ports"), number, "port %s is already published by service %s: choose another port", id, other)
			}
			mine[id] = true
			if port.PublishMode != "host" {
				taken[id] = key
			}
		}
	}
}
