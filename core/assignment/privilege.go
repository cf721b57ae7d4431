package assignment

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// UnfilteredLabel is the engine label in a node's description which says that its containers can send from any address.
const UnfilteredLabel = "shoal.unfiltered-sources"

// MayRoute reports whether a task asks for what it needs to forward the packets of others. s may be nil.
func (s *Spec) MayRoute() bool {
	if s == nil || s.Task.ContainerSpec == nil {
		return false
	}
	mayRoute := func(c *swarm.ContainerSpec) bool {
		forwards := c.Sysctls["net.ipv4.ip_forward"] == "1" || c.Sysctls["net.ipv6.conf.all.forwarding"] == "1"
		return forwards || AddsLinuxCapability(c.CapabilityAdd, "NET_ADMIN")
	}
	if s.Run == nil {
		return mayRoute(s.Task.ContainerSpec)
	}
	hasRoutingHelper := slices.ContainsFunc(slices.Concat(s.Run.InitContainers, s.Run.Sidecars), func(c runspec.Container) bool {
		return c.Privileged || mayRoute(&c.Spec)
	})
	return s.Run.Privileged || mayRoute(s.Task.ContainerSpec) || hasRoutingHelper
}

// AddsLinuxCapability reports whether the capabilities that a container adds include one such as "NET_ADMIN".
func AddsLinuxCapability(added []string, name string) bool {
	return slices.ContainsFunc(added, func(c string) bool {
		c = strings.TrimPrefix(strings.ToUpper(c), "CAP_")
		return c == name || c == "ALL"
	})
}
