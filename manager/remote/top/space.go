package top

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// spaceTimeout lets a node read the size of every file in its volumes.
const spaceTimeout = 2 * time.Minute

// SpaceOfNodes returns what occupies the disks of the referenced nodes, or of all, by name.
func (n Nodes) SpaceOfNodes(ctx context.Context, v *state.View, refs []string) ([]usage.NodeSpace, error) {
	nodes, err := find(v, refs, v.Nodes(), query.FindNode)
	if err != nil {
		return nil, err
	}
	all := fanout(nodes)
	all.Timeout = spaceTimeout
	replies := noderpc.Each(ctx, all, func(ctx context.Context, node *state.Node) (usage.Space, error) {
		return get[usage.Space](ctx, n, node.ID, usage.SpacePath)
	})
	list := make([]usage.NodeSpace, len(nodes))
	for i, node := range nodes {
		list[i] = usage.NodeSpace{ID: node.ID, Name: query.NodeName(v, node.ID)}
		if err := replies[i].Err; err != nil {
			list[i].Error = err.Error()
		} else {
			list[i].Space = &replies[i].Value
		}
	}
	slices.SortStableFunc(list, func(a, b usage.NodeSpace) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}
