package outside

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/cli/command"
	"shoal/cli/connect/remote"
)

// maxParallel limits the nodes that are probed at once.
const maxParallel = 32

// Cluster is the part of the API client that this package uses.
type Cluster interface {
	DaemonHost() string
	ListNodes(ctx context.Context, options swarm.NodeListOptions) ([]api.Node, error)
	RouteSettings(ctx context.Context) (ingress.StoredSettings, error)
}

// IsRemote is false for the local socket and for a task's own connection, because a node cannot see itself from outside.
func IsRemote(s *command.Shell, cluster Cluster) bool {
	return s.Dial == nil && !strings.HasPrefix(cluster.DaemonHost(), "unix://")
}

// Diagnose adds to a diagnosis what this computer sees of the proxies. It is a failure if
// the name of a route leads to a node whose own firewall blocks both ports.
func Diagnose(ctx context.Context, cluster Cluster, status ingress.Status, d *api.Diagnosis) {
	ports, err := routePorts(ctx, cluster)
	if err != nil {
		return
	}
	routed := sync.OnceValue(func() []netip.Addr { return resolve(ctx, status.Routes) })
	for _, r := range probeProxies(ctx, cluster, status, ports, Connects) {
		hasRule := slices.ContainsFunc(d.Findings, func(f api.NodeFinding) bool { return f.Node == r.Node && f.BlockedPort != 0 })
		isShut := hasRule && len(r.Open) == 0 && !r.Private
		if isShut && slices.ContainsFunc(routed(), func(addr netip.Addr) bool { return slices.Contains(r.Addrs, addr.Unmap()) }) {
			r.AddTo(d, api.Bad)
		} else {
			r.AddTo(d, api.Warn)
		}
	}
	worstFirst := []api.Level{api.Bad, api.Warn, api.OK}
	slices.SortStableFunc(d.Findings, func(a, b api.NodeFinding) int {
		return slices.Index(worstFirst, a.Level) - slices.Index(worstFirst, b.Level)
	})
}

// Unreachable describes a failed connection if this computer reaches the port for HTTP, or for HTTPS, of none of the first proxies.
func Unreachable(ctx context.Context, cluster Cluster, status ingress.Status, https bool) string {
	status.Nodes = status.Nodes[:min(len(status.Nodes), maxParallel)]
	dials, cancel := context.WithCancel(ctx)
	defer cancel()
	untilFirstSuccess := func(ctx context.Context, to netip.AddrPort) bool {
		isOpen := Connects(ctx, to)
		if isOpen {
			cancel()
		}
		return isOpen
	}
	ports, err := routePorts(ctx, cluster)
	if err != nil {
		return ""
	}
	port := ports[0]
	if https {
		port = ports[1]
	}
	results := probeProxies(dials, cluster, status, []uint16{port}, untilFirstSuccess)
	if len(results) == 0 || dials.Err() != nil {
		return ""
	}
	if i := slices.IndexFunc(results, func(r Result) bool { return !r.Private }); i >= 0 {
		return results[i].String() + "; unless that is intended, run 'shoal doctor'"
	}
	return results[0].String() + ", which is a private address"
}

// routePorts returns the ports for HTTP and HTTPS.
func routePorts(ctx context.Context, cluster Cluster) ([]uint16, error) {
	stored, err := cluster.RouteSettings(ctx)
	settings := stored.Settings.WithDefaults()
	return []uint16{settings.HTTPPort, settings.HTTPSPort}, err
}

// probeProxies skips nodes without inbound ports, and proxies that have reported their own problem.
func probeProxies(ctx context.Context, cluster Cluster, status ingress.Status, ports []uint16, connects func(context.Context, netip.AddrPort) bool) []Result {
	nodes, _ := cluster.ListNodes(ctx, swarm.NodeListOptions{}) // a limited token sees none
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool {
		return n.ViaTunnel || !slices.ContainsFunc(status.Nodes, func(proxy ingress.NodeStatus) bool { return proxy.ID == n.ID && proxy.Serving })
	})
	results := make([]Result, len(nodes))
	var probes errgroup.Group
	probes.SetLimit(maxParallel)
	for i, n := range nodes {
		probes.Go(func() error {
			results[i] = TargetOf(ctx, n).Probe(ctx, ports, connects)
			return nil
		})
	}
	_ = probes.Wait() // no probe returns an error
	return results
}

// TargetOf returns the addresses at which clients would reach a ready node.
func TargetOf(ctx context.Context, n api.Node) Target {
	advertised, _ := netip.ParseAddr(n.Status.Addr) // a ready node has one
	return NewTarget(cmp.Or(n.Description.Hostname, n.ID), advertised, dialedBySSH(ctx, n.Spec.Labels[remote.DestinationLabel]))
}

// dialedBySSH finds the public address of a node that advertises a private one. It does not log in.
func dialedBySSH(ctx context.Context, destination string) []netip.Addr {
	d, err := remote.Parse(destination)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	session := remote.New(d)
	defer session.Close(ctx)
	route, err := session.Route(ctx)
	if err != nil || route.Proxied {
		return nil
	}
	// A loopback address is a tunnel for SSH alone.
	return slices.DeleteFunc(route.Addrs, netip.Addr.IsLoopback)
}

// resolve returns the addresses of as many routes as the timeout allows.
func resolve(ctx context.Context, routes []ingress.RouteStatus) (all []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for _, r := range routes {
		addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", r.Host) // a wildcard or a new name has none
		all = append(all, addrs...)
	}
	return all
}
