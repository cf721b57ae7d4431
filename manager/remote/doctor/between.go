package doctor

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/overlay/check"
	"shoal/raftstore/state"
)

const (
	// probeRounds is how long the nodes' own probes take to notice that large packets are lost, or all.
	probeRounds = 12 * time.Second
	// secondLook is the time in which a node that was only busy is heard again.
	secondLook = 4 * time.Second
)

// betweenGroups finds the broken paths that no group tests, with the probes that nodes send each other anyway.
type betweenGroups struct {
	view    *state.View
	client  *http.Client
	groupOf map[string]int    // by node ID
	names   map[string]string // by node ID
	readyAt time.Time
}

// watchBetween has the nodes test every path again.
func watchBetween(ctx context.Context, v *state.View, client *http.Client, groups [][]check.Asked) betweenGroups {
	b := betweenGroups{view: v, client: client, groupOf: map[string]int{}, names: map[string]string{}}
	for i, group := range groups {
		for _, a := range group {
			b.groupOf[a.NodeID] = i
			b.names[a.NodeID] = a.Name
		}
	}
	b.reports(ctx, assignment.PathsPath+"?"+assignment.ParamRetest+"=1")
	b.readyAt = time.Now().Add(probeRounds)
	return b
}

// reports returns those of the nodes that respond, by ID.
func (b betweenGroups) reports(ctx context.Context, path string) map[string]assignment.PathReport {
	all := noderpc.Fanout[*state.Node]{Timeout: patience, AtOnce: maxGroup * maxRounds}
	for n := range b.view.Nodes() {
		if n.InContact() {
			all.Nodes = append(all.Nodes, n)
		}
	}
	replies := noderpc.Each(ctx, all, func(ctx context.Context, n *state.Node) (assignment.PathReport, error) {
		return noderpc.Call[assignment.PathReport](ctx, b.client.Do, noderpc.Get(n.DialAddr(), path), maxReport)
	})
	reports := map[string]assignment.PathReport{}
	for i, reply := range replies {
		if reply.Err == nil {
			reports[all.Nodes[i].ID] = reply.Value
		}
	}
	return reports
}

// silentPaths leaves out the nodes that do not respond, which have their own finding.
func (b betweenGroups) silentPaths(ctx context.Context) []query.SilentPath {
	reports := b.reports(ctx, assignment.PathsPath)
	return slices.DeleteFunc(query.SilentPaths(b.view, reports), func(p query.SilentPath) bool {
		_, senderResponds := reports[p.Sender]
		return !senderResponds || b.groupOf[p.Sender] == b.groupOf[p.Receiver]
	})
}

// findings returns the paths that are silent twice in a row.
func (b betweenGroups) findings(ctx context.Context) (found []api.NodeFinding, _ error) {
	if err := backoff.Until(ctx, nil, b.readyAt); err != nil {
		return nil, err
	}
	suspects := map[query.SilentPath]bool{}
	for _, p := range b.silentPaths(ctx) {
		suspects[p] = true
	}
	if len(suspects) == 0 {
		return nil, ctx.Err()
	}
	if err := backoff.Pause(ctx, secondLook); err != nil {
		return nil, err
	}
	for _, p := range b.silentPaths(ctx) {
		if suspects[p] {
			found = append(found, b.explain(p))
		}
	}
	return found, ctx.Err()
}

func (b betweenGroups) explain(p query.SilentPath) api.NodeFinding {
	cluster := b.view.Cluster()
	f := check.NoReply(b.names[p.Receiver], p.Port(cluster))
	if p.OnlyLarge {
		f.Detail = "small packets pass, but those of the containers' MTU are dropped"
		f.Remedy = fmt.Sprintf("raise the MTU of the links between the nodes, or run: shoal update --mtu %d", query.SmallerMTU(cluster.Transport.MTU))
	}
	return api.NodeFinding{Node: b.names[p.Sender], Finding: f}
}
