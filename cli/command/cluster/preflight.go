package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/system"
	"shoal/node"
	"shoal/overlay"
	"shoal/overlay/check"
)

// reportPreflight warns of what will not work on a host that has just become a
// node. The daemon runs the checks, because it may be on another machine.
func reportPreflight(ctx context.Context, s *command.Shell, apiClient *client.Client) {
	found, err := apiClient.Preflight(ctx)
	if err != nil {
		return // an older daemon
	}
	for _, f := range found {
		if f.Level == api.Bad || f.Level == api.Warn && (f.Check == "mtu" || f.Check == "forwarding") {
			fmt.Fprintf(s.Err, "WARNING: preflight check %q: %s\n  To fix it: %s\n", f.Check, f.Detail, f.Remedy)
		}
	}
}

// PreflightCommand returns `shoal preflight`.
func PreflightCommand(s *command.Shell) *command.Command {
	form, advertise, engine := "", "", command.DefaultEngine
	f := &command.Flags{}
	f.Choice(&form, "format", "Output format", "table", "json").Def("table")
	f.Add(&address{p: &advertise, asGiven: true, port: "2377"}, "address", "advertise-addr", "Address to advertise to other nodes (format: IP|INTERFACE[:PORT])")
	f.Text(&engine, "engine", "Docker Engine that will run the containers (format: unix:///PATH)").Def(command.DefaultEngine)
	return &command.Command{
		Name: "preflight", Operands: "[OPTIONS]", Short: "Check this host before it joins a cluster",
		Long:  "Checks the kernel, the firewall, ports, routes, the clock and the engine. It needs no daemon and changes nothing.\nExits with 1 if something does not work. See also: shoal doctor.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error {
			if err := (&daemonFlags{stateDir: defaultStateDir, engine: engine}).check(); err != nil {
				return err
			}
			o := check.Options{
				Subnets: check.DefaultSubnets(), Pools: check.DefaultPools(), Engine: engineAt(engine),
				Ports: check.Ports(2377, defaultGossipPort, overlay.DefaultPort, overlay.TunnelPort),
			}
			var err error
			if o.Advertise, err = advertised(advertise); err != nil {
				return command.BadFlag("advertise-addr", advertise, "%v", err)
			}
			return system.WriteFindings(s, check.Host(ctx, o), form)
		},
	}
}

// advertised is the IP address of what --advertise-addr names.
func advertised(text string) (netip.Addr, error) {
	if text == "" {
		return netip.Addr{}, nil
	}
	host, _, err := net.SplitHostPort(text)
	if err != nil {
		host = text
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap(), nil
	}
	link, err := net.InterfaceByName(host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("%q is neither an IP address nor a network interface", host)
	}
	addrs, err := link.Addrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("addresses of interface %s: %w", host, err)
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() {
			return p.Addr().Unmap(), nil
		}
	}
	return netip.Addr{}, fmt.Errorf("interface %s has no usable IP address", host)
}

// engineAt is the engine at a unix:// address.
type engineAt string

// Version implements check.Engine.
func (e engineAt) Version(ctx context.Context) (string, error) {
	return node.EngineVersion(ctx, string(e))
}
