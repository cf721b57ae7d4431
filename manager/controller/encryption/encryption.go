// Package encryption moves the traffic of a running cluster into the tunnel, or out of it. It owns state.Transport.Step.
package encryption

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/backoff"
	"shoal/manager/controller"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	askEvery   = time.Second
	askTimeout = 3 * time.Second
)

// Controller takes a step when every node that is not down has the last one in effect.
type Controller struct {
	Store controller.Store
	Paths func(context.Context, *state.Node) (assignment.PathReport, error)
	Log   *slog.Logger
}

// Run runs until ctx ends.
func (c Controller) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := c.Store.Changed()
		v := c.Store.View()
		if cluster := v.Cluster(); cluster == nil || cluster.Transport.Step == cluster.Transport.Goal() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if mayStep(v, c.ask(ctx, v)) {
			if err := c.step(ctx, v.Cluster().Transport); err != nil {
				return err
			}
		}
		_ = backoff.Pause(ctx, askEvery) // the loop checks ctx
	}
	return ctx.Err()
}

func (c Controller) ask(ctx context.Context, v *state.View) map[string]assignment.PathReport {
	fanout := noderpc.Fanout[*state.Node]{Nodes: slices.Collect(v.Nodes()), Down: binding.Down, Timeout: askTimeout}
	reports := map[string]assignment.PathReport{}
	for i, reply := range noderpc.Each(ctx, fanout, c.Paths) {
		if reply.Err == nil {
			reports[fanout.Nodes[i].ID] = reply.Value
		}
	}
	return reports
}

// mayStep reports whether the next step would cut off no node. reports are keyed by node ID.
func mayStep(v *state.View, reports map[string]assignment.PathReport) bool {
	t := v.Cluster().Transport
	if t.Step == assignment.EncryptNone {
		return true // the first step moves no traffic
	}
	startsSending := t.Encrypt && t.Step == assignment.EncryptAccept
	isUp := func(nodeID string) bool { return !v.NodeGone(nodeID) }
	for n := range v.Nodes() {
		report, hasResponded := reports[n.ID]
		switch {
		case !isUp(n.ID):
		case !hasResponded, report.Encryption != t.Step:
			return false
		case startsSending && slices.ContainsFunc(report.NoTunnel, isUp):
			return false
		}
	}
	return true
}

// step moves toward the goal, unless the settings differ from those that were checked.
func (c Controller) step(ctx context.Context, checked state.Transport) error {
	next := checked
	if checked.Encrypt {
		next.Step++
	} else {
		next.Step--
	}
	err := c.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		cluster := *v.Cluster()
		if cluster.Transport != checked {
			return nil, nil
		}
		cluster.Transport = next
		return []state.Change{state.Put(&cluster)}, nil
	})
	if err == nil {
		c.Log.Info("switching the encryption between nodes", "encrypt", next.Encrypt, "step", next.Step)
	}
	return err
}
