package top

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// timeout is how long one node has to respond.
	timeout = 3 * time.Second
	// maxSamples bounds the leader's memory for one history: about 2,700 tasks for an hour.
	maxSamples = 1_000_000
)

func fanout(nodes []*state.Node) noderpc.Fanout[*state.Node] {
	return noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: timeout}
}

func missingNode(v *state.View, id string, err error) usage.MissingNode {
	return usage.MissingNode{ID: id, Name: query.NodeName(v, id), Error: err.Error()}
}

// History returns the samples on the given nodes, of one service unless serviceID is empty.
func (n Nodes) History(ctx context.Context, v *state.View, nodes []*state.Node, serviceID string) usage.History {
	var samples atomic.Int64
	replies := noderpc.Each(ctx, fanout(nodes), func(ctx context.Context, node *state.Node) ([]usage.Series, error) {
		all, err := get[[]usage.Series](ctx, n, node.ID, usage.HistoryPath+"?service="+url.QueryEscape(serviceID))
		if v != v.Whole() { // nodes also report services that the caller may not see
			all = slices.DeleteFunc(all, func(s usage.Series) bool { return v.Service(s.ServiceID) == nil })
		}
		for i := range all {
			all[i].NodeID = node.ID
			if samples.Add(int64(len(all[i].Samples))) > maxSamples {
				return nil, fmt.Errorf("the response is limited to %d samples; request this node's history instead", maxSamples)
			}
		}
		return all, err
	})
	history := usage.History{Series: []usage.Series{}}
	for i, node := range nodes {
		if r := replies[i]; r.Err != nil {
			history.Missing = append(history.Missing, missingNode(v, node.ID, r.Err))
		} else {
			history.Series = append(history.Series, r.Value...)
		}
	}
	return history
}

// find resolves references without duplicates. No reference selects all.
func find[T comparable](v *state.View, refs []string, all func(func(T) bool), one func(*state.View, string) (T, error)) ([]T, error) {
	if len(refs) == 0 {
		return slices.Collect(all), nil
	}
	var found []T
	for _, ref := range refs {
		object, err := one(v, ref)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(found, object) {
			found = append(found, object)
		}
	}
	return found, nil
}
