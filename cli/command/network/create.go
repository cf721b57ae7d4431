package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/network"

	"shoal/api/client"
	"shoal/cli/command"
)

// networkFlags are what a new network can be.
type networkFlags struct {
	driver, scope, ipamDriver, configFrom           string
	options, ipamOptions, aux                       opts.MapOpts
	labels                                          []string
	subnets, ranges                                 prefixes
	gateways                                        addrs
	attachable, internal, ingress, ipv6, configOnly bool
}

func networkCreate(s *command.Shell) *command.Command {
	n := networkFlags{
		driver: "overlay", ipamDriver: "default",
		options: *opts.NewMapOpts(nil, nil), ipamOptions: *opts.NewMapOpts(nil, nil), aux: *opts.NewMapOpts(nil, validateAux),
	}
	f := &command.Flags{}
	f.Func((*name)(&n.driver).Set, "string", "driver,d", "Network driver: overlay spans the cluster, other drivers are node-local").Def(`"overlay"`)
	f.Func(n.subnets.Set, "cidr", "subnet", "Subnet, at most one IPv4 and one IPv6 (format: CIDR)")
	f.Func(n.ranges.Set, "cidr", "ip-range", "Allocate container addresses from this range (format: CIDR)")
	f.Func(n.gateways.Set, "ip", "gateway", "Gateway of a subnet")
	f.Add(&n.aux, "map", "aux-address", "Addresses to exclude from allocation (format: NAME=IP)").Wants("NAME=IP")
	f.Add(&n.options, "map", "opt,o", "Driver options: encrypted, com.docker.network.driver.mtu").Wants("KEY or KEY=VALUE")
	f.Add(opts.NewListOptsRef(&n.labels, opts.ValidateLabel), "list", "label", "Labels").Wants("KEY=VALUE")
	f.Toggle(&n.attachable, "attachable", "Allow standalone containers to attach")
	f.Toggle(&n.internal, "internal", "Restrict external access to the network")
	f.Toggle(&n.ingress, "ingress", "Create the routing mesh network")
	f.Toggle(&n.ipv6, "ipv6", "Enable IPv6")
	f.Choice(&n.scope, "scope", "Scope of the network", "swarm", "local")
	f.Toggle(&n.configOnly, "config-only", "Create a configuration-only network on this node")
	f.Text(&n.configFrom, "config-from", "Configuration-only network from which each node copies the configuration")
	f.Text(&n.ipamDriver, "ipam-driver", "IP address management (IPAM) driver").Def(`"default"`)
	f.Add(&n.ipamOptions, "map", "ipam-opt", "IPAM driver options")
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] NETWORK", Short: "Create a network", Flags: f, Min: 1, Max: 1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return runNetworkCreate(ctx, s, api, &n, args[0])
		}),
	}
}

func runNetworkCreate(ctx context.Context, s *command.Shell, api *client.Client, n *networkFlags, name string) error {
	ipam, err := n.ipam()
	if err != nil {
		return err
	}
	var ipv6 *bool
	if n.ipv6 {
		ipv6 = &n.ipv6
	}
	var from *network.ConfigReference
	if n.configFrom != "" {
		from = &network.ConfigReference{Network: n.configFrom}
	}
	if n.configOnly && n.driver == "overlay" {
		n.driver = "" // the default does not apply: the engine would require a Swarm
	}
	answer, err := api.NetworkCreate(ctx, name, network.CreateOptions{
		ConfigOnly: n.configOnly, ConfigFrom: from,
		Driver: n.driver, Options: n.options.GetAll(), IPAM: ipam, Internal: n.internal, EnableIPv6: ipv6,
		Attachable: n.attachable, Ingress: n.ingress, Scope: n.scope, Labels: opts.ConvertKVStringsToMap(n.labels),
	})
	if err != nil {
		return err
	}
	s.Warn([]string{answer.Warning})
	fmt.Fprintln(s.Out, answer.ID)
	return nil
}

// ipam gives each range, gateway and auxiliary address to its subnet.
func (n *networkFlags) ipam() (*network.IPAM, error) {
	if len(n.subnets) < len(n.ranges) || len(n.subnets) < len(n.gateways) {
		return nil, errors.New("every ip-range or gateway must have a corresponding subnet")
	}
	configs := make([]network.IPAMConfig, len(n.subnets))
	for i, subnet := range n.subnets {
		if slices.ContainsFunc(n.subnets[:i], subnet.Overlaps) {
			return nil, errors.New("multiple overlapping subnet configuration is not supported")
		}
		configs[i].Subnet = subnet.String()
	}
	for _, r := range n.ranges {
		c := n.of(configs, r.Addr())
		switch {
		case c == nil:
			return nil, fmt.Errorf("no matching subnet for range %s", r)
		case c.IPRange != "":
			return nil, fmt.Errorf("cannot configure multiple ranges (%s, %s) on the same subnet (%s)", r, c.IPRange, c.Subnet)
		}
		c.IPRange = r.String()
	}
	for _, g := range n.gateways {
		c := n.of(configs, g)
		switch {
		case c == nil:
			return nil, fmt.Errorf("no matching subnet for gateway %s", g)
		case c.Gateway != "":
			return nil, fmt.Errorf("cannot configure multiple gateways (%s, %s) for the same subnet (%s)", g, c.Gateway, c.Subnet)
		}
		c.Gateway = g.String()
	}
	for key, text := range n.aux.GetAll() {
		a, _ := netip.ParseAddr(text) // checked by its flag
		c := n.of(configs, a)
		if c == nil {
			return nil, fmt.Errorf("no matching subnet for aux-address %s", text)
		}
		if c.AuxAddress == nil {
			c.AuxAddress = map[string]string{}
		}
		c.AuxAddress[key] = text
	}
	return &network.IPAM{Driver: n.ipamDriver, Config: configs, Options: n.ipamOptions.GetAll()}, nil
}

// of is the configuration of the subnet that an address is in, nil for none.
func (n *networkFlags) of(configs []network.IPAMConfig, a netip.Addr) *network.IPAMConfig {
	for i, subnet := range n.subnets {
		if subnet.Contains(a) {
			return &configs[i]
		}
	}
	return nil
}

func validateAux(s string) (string, error) {
	key, text, ok := strings.Cut(s, "=")
	if !ok || key == "" {
		return "", errors.New("must be NAME=IP")
	}
	if _, err := netip.ParseAddr(text); err != nil {
		return "", fmt.Errorf("%q is not an IP address", text)
	}
	return s, nil
}

// name is any word.
type name string

func (n *name) Set(s string) error {
	if strings.TrimSpace(s) == "" {
		return errors.New("must not be empty")
	}
	*n = name(s)
	return nil
}

// prefixes is a list of subnets.
type prefixes []netip.Prefix

func (p *prefixes) Set(s string) error {
	for text := range strings.SplitSeq(s, ",") {
		subnet, err := netip.ParsePrefix(text)
		if err != nil {
			return errors.New(`must be a CIDR such as "10.10.0.0/24"`)
		}
		if subnet != subnet.Masked() {
			return fmt.Errorf("must be a network address: %s", subnet.Masked())
		}
		*p = append(*p, subnet)
	}
	return nil
}

// addrs is a list of IP addresses.
type addrs []netip.Addr

func (a *addrs) Set(s string) error {
	for text := range strings.SplitSeq(s, ",") {
		addr, err := netip.ParseAddr(text)
		if err != nil || addr.Zone() != "" {
			return errors.New("must be an IP address")
		}
		*a = append(*a, addr)
	}
	return nil
}

// ipv4 is one IPv4 address.
type ipv4 struct{ p *string }

func (v ipv4) Set(s string) error {
	a, err := netip.ParseAddr(s)
	if err != nil || !a.Is4() || a.IsUnspecified() {
		return errors.New("must be an IPv4 address")
	}
	*v.p = a.String()
	return nil
}
