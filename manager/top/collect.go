package top

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/api/usage"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

const (
	// timeout is how long one node has to respond.
	timeout     = 3 * time.Second
	nodesAtOnce = 256
	// maxSamples bounds the leader's memory for one history: about 2,700 tasks for an hour.
	maxSamples = 1_000_000
)

// reply is what one node responded.
type reply[T any] struct {
	value T
	err   error
}

// collect calls the nodes concurrently and returns their replies by node ID.
func collect[T any](ctx context.Context, nodes []*state.Node, call func(ctx context.Context, nodeID string) (T, error)) map[string]*reply[T] {
	replies := make(map[string]*reply[T], len(nodes))
	var calls errgroup.Group
	calls.SetLimit(nodesAtOnce)
	for _, n := range nodes {
		r := new(reply[T])
		replies[n.ID] = r
		if n.Status.State == swarm.NodeStateDown {
			r.err = errors.New("node is down")
			continue
		}
		calls.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			if r.value, r.err = call(ctx, n.ID); r.err != nil && ctx.Err() != nil {
				r.err = fmt.Errorf("node did not respond within %s", timeout)
			}
			return nil
		})
	}
	_ = calls.Wait() // errors are in the replies
	return replies
}

func missingNode(v *state.View, id string, err error) usage.MissingNode {
	return usage.MissingNode{ID: id, Name: query.NodeName(v, id), Error: err.Error()}
}

// History returns the samples on the given nodes, of one service unless serviceID is empty.
func (n Nodes) History(ctx context.Context, v *state.View, nodes []*state.Node, serviceID string) usage.History {
	var samples atomic.Int64
	replies := collect(ctx, nodes, func(ctx context.Context, nodeID string) ([]usage.Series, error) {
		all, err := get[[]usage.Series](ctx, n, nodeID, usage.HistoryPath+"?service="+url.QueryEscape(serviceID))
		if v != v.Whole() { // nodes also report services that the caller may not see
			all = slices.DeleteFunc(all, func(s usage.Series) bool { return v.Service(s.ServiceID) == nil })
		}
		for i := range all {
			all[i].NodeID = nodeID
			if samples.Add(int64(len(all[i].Samples))) > maxSamples {
				return nil, fmt.Errorf("the response is limited to %d samples; request this node's history instead", maxSamples)
			}
		}
		return all, err
	})
	history := usage.History{Series: []usage.Series{}}
	for _, node := range nodes {
		if r := replies[node.ID]; r.err != nil {
			history.Missing = append(history.Missing, missingNode(v, node.ID, r.err))
		} else {
			history.Series = append(history.Series, r.value...)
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
