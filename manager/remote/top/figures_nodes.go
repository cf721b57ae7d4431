package top

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"sync"
	"time"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// This file reads the week of requests and usage that each node keeps on its disk, and merges it. It stores nothing.

const (
	// archiveTimeout is how long one node has to read a week.
	archiveTimeout  = 8 * time.Second
	maxArchiveBytes = 16 << 20
	// nodesAtOnce bounds the responses in the leader's memory.
	nodesAtOnce = 64
	// maxServices is how many IDs fit into the header of a call.
	maxServices = 1500
)

// Archives calls the nodes. Its transport accepts a node ID as the host of a URL.
type Archives struct{ Transport http.RoundTripper }

// gather passes the responses to add, one at a time, and returns the nodes that gave none.
func gather[T any](ctx context.Context, n Archives, v *state.View, call nodeCall, add func(*state.Node, T)) ([]usage.MissingNode, error) {
	selection, err := json.Marshal(call.selection)
	if err != nil {
		return nil, err
	}
	path := call.path + "?selection=" + url.QueryEscape(string(selection))
	var adding sync.Mutex
	fanout := noderpc.Fanout[*state.Node]{Nodes: call.nodes, Down: binding.Down, Timeout: archiveTimeout, AtOnce: nodesAtOnce}
	replies := noderpc.Each(ctx, fanout, func(ctx context.Context, node *state.Node) (none struct{}, _ error) {
		result, err := noderpc.Call[T](ctx, n.Transport.RoundTrip, noderpc.Get(node.ID, path), maxArchiveBytes)
		if err != nil {
			return none, describe(err)
		}
		adding.Lock()
		defer adding.Unlock()
		add(node, result)
		return none, nil
	})
	var missing []usage.MissingNode
	for i, node := range call.nodes {
		if err := replies[i].Err; err != nil {
			missing = append(missing, usage.MissingNode{ID: node.ID, Name: query.NodeName(v, node.ID), Error: err.Error()})
		}
	}
	return missing, nil
}

type nodeCall struct {
	nodes     []*state.Node
	path      string
	selection usage.Selection
}

func describe(err error) error {
	switch {
	case noderpc.IsUnreachable(err):
		return apierr.Unavailable("node is unreachable: %v", err)
	}
	return err
}

// removalWarnings names the nodes that were removed after the start of a range, and after the creation of the stack, if any.
func removalWarnings(v *state.View, stack string, since time.Time) (warnings []string) {
	createdAt := query.Deref(v.Stack(stack)).CreatedAt
	for name, at := range audit.NodeRemovals(v.Whole()) {
		if at.After(since) && at.After(createdAt) {
			warnings = append(warnings, "node "+name+" was removed at "+at.UTC().Format(time.RFC3339)+", and its figures and requests with it")
		}
	}
	return warnings
}

func warningsOf(v *state.View, node *state.Node, warnings []string) (named []string) {
	for _, warning := range warnings {
		named = append(named, "node "+query.NodeName(v, node.ID)+": "+warning)
	}
	return named
}
