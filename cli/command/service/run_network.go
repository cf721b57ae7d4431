package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/cli/opts/swarmopts"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/core/publicport"
)

// portsValue is Docker's --publish with a host address: IP:PUBLISHED:TARGET or host_ip=IP.
type portsValue struct {
	swarmopts.PortOpt // on all addresses
	bound             []runspec.Port
	public            []swarm.PortConfig // those of PortOpt for which 0.0.0.0 was written
}

// Set implements value.
func (v *portsValue) Set(text string) error {
	host, rest := cutHost(text)
	if host == "" {
		return v.PortOpt.Set(rest)
	}
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	switch {
	case err != nil:
		return fmt.Errorf("invalid host address %q: use an IP address, such as 127.0.0.1 or [::1]", host)
	case addr.IsUnspecified():
		earlier := len(v.Value())
		err := v.PortOpt.Set(rest)
		v.public = append(v.public, v.Value()[earlier:]...)
		return err
	}
	var parsed swarmopts.PortOpt
	if err := parsed.Set(rest); err != nil {
		return err
	}
	for _, p := range parsed.Value() {
		v.bound = append(v.bound, runspec.Port{HostIP: addr.Unmap(), PublishedPort: p.PublishedPort, TargetPort: p.TargetPort, Protocol: p.Protocol})
	}
	return nil
}

// cutHost separates the host address from the rest of either syntax.
func cutHost(text string) (host, rest string) {
	if strings.Contains(text, "=") {
		var others []string
		for field := range strings.SplitSeq(text, ",") {
			if key, value, _ := strings.Cut(field, "="); key == "host_ip" || key == "host-ip" {
				host = cmp.Or(value, `""`) // an unset variable must not mean all addresses
			} else {
				others = append(others, field)
			}
		}
		return host, strings.Join(others, ",")
	}
	parts := strings.Split(text, ":")
	n := len(parts) - 2
	if n < 1 {
		return "", text
	}
	return strings.Join(parts[:n], ":"), strings.TrimPrefix(strings.Join(parts[n:], ":"), ":")
}

// acceptPublicPorts records in the labels which ports of databases are meant to be public, and refuses to add others.
func (s *serviceFlags) acceptPublicPorts(spec *swarm.ServiceSpec, published []swarm.PortConfig) error {
	labels := map[string]string{}
	maps.Copy(labels, spec.Labels)
	publicport.Retain(labels, published)
	for _, p := range publicport.Unaccepted(labels, published) {
		isSame := func(other swarm.PortConfig) bool { return other.TargetPort == p.TargetPort }
		switch {
		case slices.ContainsFunc(s.ports.public, isSame):
			publicport.Accept(labels, p)
		case slices.ContainsFunc(s.ports.Value(), isSame):
			return fmt.Errorf("--publish: %s", publicport.Refusal(cmp.Or(spec.Name, "SERVICE"), p))
		}
	}
	if !maps.Equal(labels, spec.Labels) {
		spec.Labels = labels
	}
	return nil
}

// applyBoundPorts applies --publish to the ports that have an address. --publish-rm
// matches the target port, on every address unless it names one.
func (s *serviceFlags) applyBoundPorts(r *runspec.Spec) {
	r.Ports = slices.DeleteFunc(r.Ports, func(p runspec.Port) bool {
		same := func(c swarm.PortConfig) bool {
			return c.TargetPort == p.TargetPort && protocolOf(c) == p.Config().Protocol
		}
		return slices.ContainsFunc(s.portsRemoved.Value(), same) ||
			slices.ContainsFunc(s.portsRemoved.bound, func(o runspec.Port) bool { return o.HostIP == p.HostIP && same(o.Config()) })
	})
	r.Ports = append(r.Ports, s.ports.bound...)
	slices.SortFunc(r.Ports, runspec.Port.Compare)
	r.Ports = slices.Compact(r.Ports)
}

// changesBoundPorts reports whether the flags add such a port, or may remove one of old.
func (s *serviceFlags) changesBoundPorts(old *runspec.Spec) bool {
	return len(s.ports.bound) > 0 || len(old.BoundPorts()) > 0 && s.Changed("publish-rm")
}

// changesAddresses reports whether the flags add a static address, or may replace one of old.
func (s *serviceFlags) changesAddresses(old *runspec.Spec) bool {
	for _, n := range s.networks.Value() {
		if n.IPv4Address+n.IPv6Address != "" || len(old.StaticAddresses()) > 0 {
			return true
		}
	}
	return false
}

// applyAddresses gives each added network the static addresses of its flag, and no others.
// The daemon drops those of removed networks.
func (s *serviceFlags) applyAddresses(ctx context.Context, api *client.Client, r *runspec.Spec) error {
	if !s.changesAddresses(r) {
		return nil
	}
	for _, added := range s.networks.Value() {
		n, err := api.NetworkInspect(ctx, added.Target, network.InspectOptions{Scope: "swarm"})
		if err != nil {
			return err
		}
		r.Addresses = slices.DeleteFunc(r.Addresses, func(a runspec.Address) bool { return a.Network == n.Name })
		for _, text := range []string{added.IPv4Address, added.IPv6Address} {
			if ip, err := netip.ParseAddr(text); err == nil { // else it is empty: the flag has checked it
				r.Addresses = append(r.Addresses, runspec.Address{Network: n.Name, IP: ip})
			}
		}
	}
	return nil
}
