package operation

import (
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// nodeSnapshot is one node's share of a snapshot that spans several.
type nodeSnapshot struct {
	nodeID  string
	request volumerpc.SnapshotRequest
	result  volumerpc.Result
	// ended is done once the call has returned.
	ended context.Context
}

// snapshotNodes captures all parts at one instant: no node copies before the writers on all nodes are paused.
func (c *Controller) snapshotNodes(ctx context.Context, op *state.VolumeOperation) (volumerpc.Result, error) {
	requests := snapshotRequests(c.config.Store.View(), op)
	barrier := ""
	if len(requests) > 1 {
		barrier = id.New()
	}
	report := sumOfNodes(c.report(op, 0))
	calls, ctx := errgroup.WithContext(ctx)
	var nodes []*nodeSnapshot
	for nodeID, request := range requests {
		request.Barrier = barrier
		ended, end := context.WithCancel(ctx)
		n := &nodeSnapshot{nodeID: nodeID, request: request, ended: ended}
		nodes = append(nodes, n)
		calls.Go(func() (err error) {
			n.result, err = c.config.Agent(nodeID).Snapshot(ctx, request, func(p volumespec.Progress) { report(nodeID, p) })
			if err == nil { // an error must first cancel the others, or they would advance without this node
				end()
			}
			return c.onNode(nodeID, err)
		})
		defer end()
	}
	if barrier != "" {
		calls.Go(func() error { return c.advanceTogether(ctx, nodes) })
	}
	if err := calls.Wait(); err != nil {
		return volumerpc.Result{}, err
	}
	for nodeID := range snapshotRequests(c.config.Store.View(), op) {
		if _, wasPaused := requests[nodeID]; !wasPaused {
			return volumerpc.Result{}, apierr.Unavailable("a writer started on another node during the snapshot")
		}
	}
	return mergeResults(op, nodes), nil
}

// snapshotRequests returns them by node, also for the nodes that only write to shared storage.
func snapshotRequests(v *state.View, op *state.VolumeOperation) map[string]volumerpc.SnapshotRequest {
	requests := map[string]volumerpc.SnapshotRequest{}
	for _, nodeID := range targetNodes(op) {
		requests[nodeID] = snapshotRequest(v, nodeID, op)
	}
	for _, part := range op.Parts {
		p := volumeAt(v, part.From)
		if p == nil || part.From.Driver.Local() {
			continue
		}
		for _, nodeID := range safeguard.WriterNodes(v, p) {
			if nodeID != part.From.NodeID {
				request := requests[nodeID]
				request.Held = append(request.Held, part.From)
				requests[nodeID] = request
			}
		}
	}
	return requests
}

func (c *Controller) advanceTogether(ctx context.Context, nodes []*nodeSnapshot) error {
	for stage := volumerpc.Precopied; stage <= volumerpc.Released && ctx.Err() == nil; stage++ {
		calls, ctx := errgroup.WithContext(ctx)
		for _, n := range nodes {
			calls.Go(func() error { return c.advance(ctx, n, stage) })
		}
		if err := calls.Wait(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// advance also returns when the node's snapshot has ended.
func (c *Controller) advance(ctx context.Context, n *nodeSnapshot, stage volumerpc.Stage) error {
	agent, ok := c.config.Agent(n.nodeID).(volumerpc.Synchronizer)
	if !ok {
		return c.onNode(n.nodeID, apierr.NotImplemented("it cannot take a snapshot together with other nodes"))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ended, cancel)()
	err := agent.Advance(ctx, volumerpc.Advance{Barrier: n.request.Barrier, Stage: stage})
	if n.ended.Err() != nil {
		return nil
	}
	return c.onNode(n.nodeID, err)
}

// sumOfNodes returns a function that reports the progress of all nodes together.
func sumOfNodes(report volumerpc.Report) func(nodeID string, p volumespec.Progress) {
	var mu sync.Mutex
	byNode := map[string]volumespec.Progress{}
	return func(nodeID string, p volumespec.Progress) {
		mu.Lock()
		defer mu.Unlock()
		byNode[nodeID] = p
		var sum volumespec.Progress
		for each := range maps.Values(byNode) {
			sum.Bytes += each.Bytes
			sum.Total += each.Total
		}
		report(sum)
	}
}

// mergeResults has the sizes in the order of the parts, and the instant at which the last node was paused.
func mergeResults(op *state.VolumeOperation, nodes []*nodeSnapshot) volumerpc.Result {
	merged := volumerpc.Result{Bytes: make([]int64, len(op.Parts))}
	for _, n := range nodes {
		merged.Paused = max(merged.Paused, n.result.Paused)
		if n.result.TakenAt.After(merged.TakenAt) {
			merged.TakenAt = n.result.TakenAt
		}
		for i, bytes := range n.result.Bytes {
			isOfPair := func(part state.VolumePart) bool { return part.To.ID == n.request.Pairs[i].To.ID }
			merged.Bytes[slices.IndexFunc(op.Parts, isOfPair)] = bytes
		}
	}
	return merged
}

// targetNodes returns the nodes that receive the parts of an operation.
func targetNodes(op *state.VolumeOperation) (nodes []string) {
	for _, part := range op.Parts {
		if !slices.Contains(nodes, part.To.NodeID) {
			nodes = append(nodes, part.To.NodeID)
		}
	}
	return nodes
}
