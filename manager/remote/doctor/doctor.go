// Package doctor has every node of the cluster look at itself and at its ways to
// the others, and puts together what they say.
//
// It runs on the leader when someone asks, and writes nothing.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/core/noderpc"
	"shoal/internal/net/nodeaddr"
	"shoal/overlay/check"
	"shoal/raftstore/state"
)

const (
	// patience is what one node gets for its answer.
	patience = 5*time.Second + noderpc.CallTime
	// window is how long nodes probe each other: the last one must have been asked
	// well before the first one stops to answer.
	window = 3 * time.Second
	// maxReport is far above what a node of a large cluster has to say.
	maxReport = 16 << 20
)

// Examine asks all nodes of the cluster. client reaches every node at its
// cluster address.
func Examine(ctx context.Context, v *state.View, client *http.Client) (api.Diagnosis, error) {
	if v.Cluster() == nil {
		return api.Diagnosis{}, fmt.Errorf("cluster state is not loaded yet: %w", errdefs.ErrUnavailable)
	}
	asked := nodes(v)
	groups := groupsOf(v, asked)
	findBetween := func(context.Context) ([]api.NodeFinding, error) { return nil, nil }
	if len(groups) > 1 {
		findBetween = watchBetween(ctx, v, client, groups).findings
	}
	rounds := noderpc.Fanout[[]check.Asked]{Nodes: groups, AtOnce: divideUp(len(groups), maxRounds)}
	err := rounds.Run(ctx, func(ctx context.Context, group []check.Asked) error { return examineGroup(ctx, v, client, group) })
	if err != nil {
		return api.Diagnosis{}, err
	}
	brokenPaths, err := findBetween(ctx)
	if err != nil {
		return api.Diagnosis{}, err
	}
	slices.SortFunc(asked, func(a, b check.Asked) int { return strings.Compare(a.NodeID, b.NodeID) })
	diagnosis := check.Merge(asked)
	diagnosis.Findings = slices.Concat(brokenPaths, diagnosis.Findings, equalHostnames(v))
	return diagnosis, nil
}

// examineGroup asks its nodes at once, because they answer each other's probes only while they are asked.
func examineGroup(ctx context.Context, v *state.View, client *http.Client, group []check.Asked) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer startProbes(ctx, v, client, group)()
	peers := peersOf(v, group)
	forEach(ctx, group, func(a *check.Asked) { ask(ctx, client, request(v, peers, a.Peer), a) })
	return ctx.Err()
}

// equalHostnames returns a warning for each hostname that several nodes have.
func equalHostnames(v *state.View) (found []api.NodeFinding) {
	named := map[string][]string{}
	for n := range v.Nodes() {
		name := strings.ToLower(n.Description.Hostname)
		named[name] = append(named[name], fmt.Sprintf("%s at %s (%s)", n.ID, n.Status.Addr, n.Status.State))
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if name == "" || len(named[name]) == 1 {
			continue
		}
		found = append(found, api.NodeFinding{
			Node:  name,
			Check: "hostname", Level: api.Warn, Detail: "several nodes have this hostname: " + strings.Join(named[name], ", "),
			Remedy: `rename all hosts but one, or remove a node that was replaced with "shoal node rm ID"`,
		})
	}
	return found
}

// forEach includes the nodes that are down, because they may only lack a session.
func forEach(ctx context.Context, asked []check.Asked, f func(*check.Asked)) {
	all := noderpc.Fanout[*check.Asked]{}
	for i := range asked {
		all.Nodes = append(all.Nodes, &asked[i])
	}
	_ = all.Run(ctx, func(_ context.Context, a *check.Asked) error {
		f(a)
		return nil // a node that cannot be asked is a finding
	})
}

func nodes(v *state.View) (asked []check.Asked) {
	for n := range v.Nodes() {
		a := check.Asked{NodeID: n.ID, Addr: n.DialAddr(), DataPath: n.DataPathAddr, Name: n.Description.Hostname}
		if a.Name == "" {
			a.Name = n.ID
		}
		_, a.Mesh = nodeaddr.MeshIPv4(n.Mesh)
		a.ViaTunnel = n.ViaTunnel
		a.DataPort = v.Cluster().DataPort()
		asked = append(asked, a)
	}
	return asked
}

// request is what node self is asked for.
func request(v *state.View, peers []check.Peer, self check.Peer) check.Request {
	cluster := v.Cluster()
	r := check.Request{Self: self, Pool: cluster.MeshPool, Port: cluster.VXLANPort(), Window: window}
	for _, peer := range peers {
		if peer.NodeID != self.NodeID {
			r.Peers = append(r.Peers, peer)
		}
	}
	if cluster.MeshPool.IsValid() {
		r.Subnets = append(r.Subnets, cluster.MeshPool)
	}
	for n := range v.Networks() {
		for _, p := range n.Pools {
			r.Subnets = append(r.Subnets, p.Subnet)
		}
	}
	for _, text := range cluster.DefaultAddrPool {
		if p, err := netip.ParsePrefix(text); err == nil { // checked when it was set
			r.Pools = append(r.Pools, p)
		}
	}
	return r
}

// ask puts a node's report, or why there is none, into a.
func ask(ctx context.Context, client *http.Client, r check.Request, a *check.Asked) {
	timeout := patience
	// A node that was too slow to start its probe container is slow to report, too.
	if a.Probe.IsValid() || errors.Is(a.ProbeErr, context.DeadlineExceeded) {
		timeout = probeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a.Began = time.Now()
	a.Report, a.Err = post[check.Report](ctx, client, a.Addr, check.Path, r)
	a.Ended = time.Now()
	if a.Err == nil && a.Report.NodeID != a.NodeID {
		a.Err = fmt.Errorf("the address belongs to node %s: %w", a.Report.NodeID, errdefs.ErrConflict)
	}
}

func post[T any](ctx context.Context, client *http.Client, addr, path string, body any) (result T, err error) {
	if addr == "" {
		return result, fmt.Errorf("its address is not known: %w", errdefs.ErrUnavailable)
	}
	result, err = noderpc.Call[T](ctx, client.Do, noderpc.Post(addr, path, body), maxReport)
	if err != nil {
		err = fmt.Errorf("%w: %w", err, errdefs.ErrUnavailable)
	}
	return result, err
}
