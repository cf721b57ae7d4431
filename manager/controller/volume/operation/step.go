package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// stopTimeout is how long tasks may take to stop, beyond their grace period.
	stopTimeout = 5 * time.Minute
	// startTimeout is how long an operation waits to measure the downtime.
	startTimeout = 2 * time.Minute
)

// step does the work of the current step. Repeating it is harmless.
func (c *Controller) step(ctx context.Context, op *state.VolumeOperation) (r volumerpc.Result, err error) {
	until := func(deadline time.Time, condition func(*state.View, *state.VolumeOperation) bool) bool {
		return c.await(ctx, deadline, func(v *state.View) bool { return condition(v, op) })
	}
	if !c.await(ctx, time.Time{}, func(v *state.View) bool { return !awaitsPrune(v, op) }) {
		return r, ctx.Err()
	}
	if clusterWide(op) {
		return c.clusterStep(ctx, op)
	}
	if err := c.awaitDisks(ctx, op); err != nil {
		return r, err
	}
	switch op.Step {
	case stepCheck:
		return c.checkData(ctx, op)
	case stepDrill:
		return c.drill(ctx, op)
	case stepHandOver:
		c.awaitHandOver(ctx, op)
	case stepMoves:
		until(time.Time{}, moved)
	case stepStart:
		until(op.UpdatedAt.Add(startTimeout), started)
	case stepStop:
		if !until(op.HeldAt.Add(longestGrace(c.config.Store.View(), op)+stopTimeout), stopped) {
			err = errors.New("the tasks did not stop")
		}
	case stepCreate:
		if err := c.prepareMove(ctx, op); err != nil {
			return r, err
		}
		for _, part := range op.Parts {
			if err := c.config.Agent(part.To.NodeID).Create(ctx, part.To); err != nil {
				return r, c.onNode(part.To.NodeID, err)
			}
		}
	case stepVerify:
		err = c.verify(ctx, op)
	case stepFinal: // the tasks are down, so it waits for no slot
		return c.copy(ctx, op)
	default:
		if !until(time.Time{}, withinBudget) {
			return r, ctx.Err()
		}
		if r, err = c.transfer(ctx, op); err == nil {
			err = c.prepareMove(ctx, op) // a deploy may have changed the images during the copy
		}
	}
	return r, err
}

// onNode names the node of a failed call.
func (c *Controller) onNode(nodeID string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("node %s: %w", query.HostnameOf(c.config.Store.View(), nodeID), err)
}

func (c *Controller) verify(ctx context.Context, op *state.VolumeOperation) error {
	nodeID := op.Parts[0].To.NodeID
	var request volumerpc.InventoryRequest
	for _, part := range op.Parts {
		request.Locations = append(request.Locations, part.To)
	}
	inventory, err := c.config.Agent(nodeID).Inventory(ctx, request)
	for _, part := range op.Parts {
		if seen, ok := inventory.Locations[part.To.ID]; !ok {
			err = cmp.Or(err, apierr.Unavailable("cannot examine the standby copy of %s", part.Ref))
		} else if !seen.Exists {
			err = fmt.Errorf("the standby copy of %s is missing", part.Ref)
		}
	}
	return c.onNode(nodeID, err)
}

// transfer runs a step that reads or writes a whole volume, when its node has a free slot.
func (c *Controller) transfer(ctx context.Context, op *state.VolumeOperation) (r volumerpc.Result, err error) {
	part := op.Parts[0]
	nodeID := cmp.Or(part.From.NodeID, part.To.NodeID)
	wanted := []slot{{nodeID: nodeID, background: op.Background, backup: op.Background && op.Repository != nil}}
	if op.Step == stepSnapshot || op.Step == stepPrecopy {
		for _, part := range op.Parts {
			wanted = append(wanted, slot{locationID: part.From.ID})
		}
		if len(targetNodes(op)) > 1 {
			wanted = append(wanted, slot{spansNodes: true})
		}
	}
	c.update(op.ID, func(s *status) { s.queued = true })
	err = c.slots.acquire(ctx, wanted)
	c.update(op.ID, func(s *status) { s.queued = false })
	if err != nil {
		return r, err
	}
	defer c.slots.release(wanted)

	v, agent := c.config.Store.View(), c.config.Agent(nodeID)
	switch op.Step {
	case stepCopy:
		return c.copy(ctx, op)
	case stepFiles:
		return c.restoreFiles(ctx, op)
	case stepSnapshot, stepPrecopy:
		if op.Type == typeStackClone {
			return c.snapshotNodes(ctx, op)
		}
		r, err = agent.Snapshot(ctx, snapshotRequest(v, nodeID, op), c.report(op, 0))
		return r, c.onNode(nodeID, err)
	}
	repository, err := credentials(v, *op.Repository)
	if err != nil {
		return r, err
	}
	if op.Step == stepDownload {
		r, err = c.download(ctx, op, repository)
	} else {
		r, err = c.upload(ctx, op, repository)
	}
	return r, c.onNode(nodeID, err)
}

// download restores the backup of each part. A repeated call skips those that are done.
func (c *Controller) download(ctx context.Context, op *state.VolumeOperation, repository volumerpc.Repository) (total volumerpc.Result, _ error) {
	var done int64
	began := time.Now()
	for _, part := range op.Parts {
		request := volumerpc.RestoreRequest{To: part.To, Repository: repository, BackupID: cmp.Or(part.BackupID, op.BackupID), Verify: op.Type == typeVerify}
		r, err := c.config.Agent(part.To.NodeID).RestoreBackup(ctx, request, c.report(op, done))
		if err != nil {
			return total, err
		}
		total.Bytes = append(total.Bytes, r.Bytes...)
		done += part.Bytes
	}
	if op.Type == typeVerify {
		total.Check = volumespec.CheckReadBack
		total.RestoreTime = time.Since(began)
		total.Note = fmt.Sprint("read back by a restore that took ", roundTime(total.RestoreTime))
		if op.Parts[0].To.ID == "" {
			total.Note = "read back without a restore, for which no node has room"
		}
	}
	return total, nil
}

// snapshotRequest is for the parts that a node reads. It uses the hooks of the first volume that has any.
func snapshotRequest(v *state.View, nodeID string, op *state.VolumeOperation) (r volumerpc.SnapshotRequest) {
	r.Headroom = headroom(v, nodeID)
	r.Precopy = op.Step == stepPrecopy
	var quiesce *volumespec.Quiesce
	for _, part := range op.Parts {
		if part.From.NodeID != nodeID {
			continue
		}
		to := part.Snapshot
		if op.Type == typeStackClone {
			to = part.To
		}
		r.Pairs = append(r.Pairs, volumerpc.Pair{From: part.From, To: to})
		if p := volumeAt(v, part.From); p != nil && p.Live() && v.ClaimOf(p) != nil {
			quiesce = cmp.Or(quiesce, v.ClaimOf(p).Spec.Quiesce)
		}
	}
	if quiesce != nil {
		r.Quiesce = *quiesce
	}
	return r
}

// copy makes each target equal to its source. Only the first pass of a move reads data
// that is in use.
func (c *Controller) copy(ctx context.Context, op *state.VolumeOperation) (total volumerpc.Result, err error) {
	var done int64
	for _, part := range op.Parts {
		request := volumerpc.CopyRequest{From: source(part), To: part.To, Final: op.Type != typeMove || op.Step == stepFinal}
		if op.Type == typeStandby {
			request.Headroom = new(headroom(c.config.Store.View(), part.To.NodeID))
		}
		if from := c.config.Store.View().Node(request.From.NodeID); from != nil && from.ID != part.To.NodeID {
			request.Addr = from.DialAddr()
			request.Ticket, err = c.config.Agent(from.ID).Export(ctx, volumerpc.ExportRequest{Location: request.From, NodeID: part.To.NodeID})
			if err != nil {
				return total, c.onNode(from.ID, err)
			}
		}
		r, err := c.config.Agent(part.To.NodeID).Copy(ctx, request, c.report(op, done))
		if err != nil {
			return total, c.onNode(part.To.NodeID, err)
		}
		total.Bytes = append(total.Bytes, r.Bytes...)
		for _, bytes := range r.Bytes {
			done += bytes
		}
	}
	return total, nil
}

// report returns the receiver of a call's progress, after done bytes of earlier calls.
func (c *Controller) report(op *state.VolumeOperation, done int64) volumerpc.Report {
	var estimate int64
	for _, part := range op.Parts {
		estimate += part.Bytes
	}
	return func(p volumespec.Progress) {
		p.Bytes += done
		if p.Total > 0 {
			p.Total += done
		}
		if p.Total == 0 || len(op.Parts) > 1 {
			p.Total = max(p.Total, estimate)
		}
		if p.Total > 0 {
			p.Total = max(p.Total, p.Bytes)
		}
		c.update(op.ID, func(s *status) {
			if s.progress = p; p.Bytes > s.furthest {
				s.furthest, s.retrying, s.failingSince = p.Bytes, "", time.Time{}
			}
		})
	}
}
