package manager

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/timeline"
	"shoal/manager/controller/rehearsal"
	"shoal/manager/controller/volume"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/migrate"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// Replica is the replicated log of a manager that does not run.
type Replica struct {
	Dir    string // of the log
	NodeID string
	Addr   string // host:port of the node's cluster listener
	Key    []byte // 32 bytes, seals what is written to Dir
	Level  int    // the highest feature level that this node understands; state.Level
	Log    *slog.Logger
}

func (r Replica) config() raftstore.Config {
	return raftstore.Config{Dir: r.Dir, NodeID: r.NodeID, Addr: r.Addr, Key: r.Key, Level: r.Level, Log: r.Log}
}

// Led reports whether a leader answers, before ctx ends. One that is only
// believed in, here or by itself, does not.
func (m *Manager) Led(ctx context.Context) bool {
	return m.toLeader.call(ctx, http.MethodGet, "/swarm", nil, nil, nil) == nil
}

// Recover makes this manager the only one of its cluster, and workers of all
// others: they are gone, or come back as such. It returns the era that begins.
func Recover(r Replica) (era uint64, err error) {
	err = raftstore.Recover(r.config(), func(v *state.View) ([]state.Change, error) {
		if v.Node(r.NodeID) == nil || v.Cluster() == nil {
			return nil, fmt.Errorf("node %s is not in the cluster state: %w", r.NodeID, errdefs.ErrNotFound)
		}
		next := nextEra(v.Cluster(), time.Now())
		era = next.Era
		return append(onlyManager(v, r.NodeID), state.Put(next)), nil
	})
	if err != nil {
		return 0, fmt.Errorf("recover the cluster from %s: %w", r.Dir, err)
	}
	return era, nil
}

// nextEra is the cluster once it has been recovered. The clock tells two recoveries
// of one past apart, so that nodes follow the later one.
func nextEra(c *state.Cluster, now time.Time) *state.Cluster {
	next := *c
	next.Era = max(c.Era+1, uint64(max(0, now.Unix()))) //nolint:gosec // not negative
	return &next
}

// Restore makes r.Dir, which must be empty, the log of a cluster with this one
// manager, in the state of a backup. first is this node if the backup does not
// have it, else nil. It returns the era that begins.
func Restore(r Replica, backup *state.View, first *state.Node, known Known, now time.Time) (era uint64, err error) {
	draft := state.NewDraft(backup) // several steps, since each may put a node
	if err := migrate.Apply(draft); err != nil {
		return 0, err
	}
	if err := known.keep(draft, now, r.Log); err != nil {
		return 0, err
	}
	self := cmp.Or(first, draft.View().Node(r.NodeID))
	if self == nil {
		return 0, fmt.Errorf("this node joined after the backup was created: run `shoal leave --force`, then restore again: %w", errdefs.ErrFailedPrecondition)
	}
	if err := draft.Add(unheard(draft.View(), r.NodeID)); err != nil {
		return 0, err
	}
	if err := draft.Add(awaitTasks(draft.View())); err != nil {
		return 0, err
	}
	if err := operation.CancelAll(draft, now); err != nil {
		return 0, err
	}
	if err := draft.Add(append(volume.PlanRestore(draft.View(), now), rehearsal.PlanRestore(draft.View())...)); err != nil {
		return 0, err
	}
	record := restoreRecord(backup, self, now)
	next, err := known.keepKeys(nextEra(draft.View().Cluster(), now))
	if err != nil {
		return 0, err
	}
	next.RestoredAt = now
	err = raftstore.Restore(r.config(), draft.View(), func(v *state.View) (changes []state.Change, _ error) {
		if first != nil {
			changes = append(changes, state.Put(first))
		}
		changes = append(append(changes, surplus(v)...), state.Put(record))
		return append(append(changes, onlyManager(v, r.NodeID)...), state.Put(next)), nil
	})
	if err != nil {
		return 0, fmt.Errorf("restore the cluster: %w", err)
	}
	return next.Era, nil
}

// restoreRecord explains the gap before it in the audit log and in every timeline.
func restoreRecord(backup *state.View, node *state.Node, now time.Time) *state.Audit {
	const action = "restored the cluster from a backup; what happened after that backup is not listed"
	record := &state.Audit{ID: auditKey(now), Who: "an admin on node " + cmp.Or(node.Description.Hostname, node.ID), What: []string{action}}
	record.Action = action
	record.Topic = timeline.Change
	record.Stacks = append([]string{""}, backup.StackNames()...)
	return record
}

// onlyManager takes their role from all managers but one.
func onlyManager(v *state.View, nodeID string) (changes []state.Change) {
	for n := range v.Nodes() {
		if n.ID != nodeID && isManager(n) {
			changes = append(changes, state.Put(withRole(n, swarm.NodeRoleWorker)))
		}
	}
	if self := v.Node(nodeID); self != nil && (self.Spec.Role != swarm.NodeRoleManager || self.CurrentRole() != swarm.NodeRoleManager) {
		changes = append(changes, state.Put(withRole(self, swarm.NodeRoleManager)))
	}
	return changes
}

func withRole(n *state.Node, role swarm.NodeRole) *state.Node {
	next := *n
	next.Spec.Role, next.Role = role, role
	return &next
}

// unheard says of all nodes but one that nobody knows how they are, so that they
// are called and get the time to answer.
func unheard(v *state.View, nodeID string) (changes []state.Change) {
	for n := range v.Nodes() {
		if n.ID == nodeID || n.Status.State != swarm.NodeStateReady {
			continue
		}
		next := *n
		next.Status.State = swarm.NodeStateUnknown
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// awaitTasks has the dispatcher adopt the tasks that the nodes have started since the backup.
func awaitTasks(v *state.View) (changes []state.Change) {
	for n := range v.Nodes() {
		next := *n
		next.AwaitsTasks = true
		changes = append(changes, state.Put(&next))
	}
	return changes
}
