package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	systemtypes "github.com/docker/docker/api/types/system"

	"shoal/cli/command"
	"shoal/cli/command/system"
	"shoal/internal/net/nodeaddr"
	"shoal/node"
	"shoal/overlay/check"
)

func runPreflight(ctx context.Context, s *command.Shell, engine, advertise, form string) error {
	if err := (&daemonFlags{stateDir: defaultStateDir, engine: engine}).check(); err != nil {
		return err
	}
	o := check.Options{
		Subnets: check.DefaultSubnets(), Pools: check.DefaultPools(), Engine: engineAt(engine),
		Ports: check.Ports(nodeaddr.Cluster, nodeaddr.Gossip, nodeaddr.VXLAN, nodeaddr.Tunnel),
	}
	var err error
	if o.Advertise, err = advertised(advertise); err != nil {
		return command.BadFlag("advertise-addr", advertise, "%v", err)
	}
	return system.WriteFindings(s, check.Host(ctx, o), form)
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

// Info lets package check find unsupported limits.
func (e engineAt) Info(ctx context.Context) (systemtypes.Info, error) {
	return node.EngineInfo(ctx, string(e))
}
