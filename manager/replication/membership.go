// Package replication works on Raft itself. It keeps its members equal to the managers, tells missing nodes where
// they are, compares and counts the states of the managers, and backs up the state.
package replication

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/noderpc"
	"shoal/internal/net/wire"
	"shoal/internal/tick"
	"shoal/internal/wakeup"
	"shoal/manager/authz"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

const (
	// membershipEvery is how often the leader looks at managers while one is to be
	// changed: soon enough for a user who waits for a join.
	membershipEvery = 200 * time.Millisecond
	// membershipRest is how often it looks for managers that have caught up, or
	// have been down for too long.
	membershipRest = time.Second
)

// Config configures a Membership.
type Config struct {
	NodeID string
	Store  *raftstore.Store
	// Nodes reaches nodes by their address. Optional.
	Nodes *wire.Transport
	// CheckLevel refuses a node that is too old to be a manager.
	CheckLevel func(ctx context.Context, nodeID string) error
	// Missing and Found are those of the dispatcher. They are required with Nodes.
	Missing func(nodeID string) bool
	Found   func(nodeID string)
	Log     *slog.Logger
}

// Membership keeps the members of the consensus equal to the nodes whose role
// is manager: new ones join without a vote, others are removed where that leaves a
// healthy majority. Who of them votes, planVote says.
//
// It owns Node.Role, which follows Node.Spec.Role in an order that keeps every
// vote: a manager stays one until its removal from the consensus is committed,
// and a worker becomes one when nothing is left of an earlier time as a manager.
type Membership struct {
	Config
	waits   atomic.Pointer[map[string]string] // see WaitsFor
	emptied chan struct{}                     // the consensus has changed in a way that no state tells: see Refill
}

// New returns a Membership.
func New(c Config) *Membership { return &Membership{Config: c, emptied: make(chan struct{}, 1)} }

// Run changes the members until ctx ends. Only the leader runs it.
func (m *Membership) Run(ctx context.Context) error {
	said := map[memberStep]string{} // what was last logged of a step
	defer m.waits.Store(nil)
	for {
		changed := m.Store.Changed()
		steps := planMembership(m.Store.View(), m.Store.Peers(), m.NodeID, time.Now())
		waits := map[string]string{}
		for _, step := range steps {
			err := m.takeStep(ctx, step)
			if ctx.Err() != nil || errors.Is(err, raftstore.ErrNotLeader) {
				return err
			}
			if err != nil {
				waits[step.nodeID] = err.Error()
			}
			m.logStep(step, err, said)
		}
		m.waits.Store(&waits)
		wait := tick.Until(time.Now(), membershipRest)
		if len(steps) > 0 {
			wait = membershipEvery
		}
		select {
		case <-changed:
		case <-m.emptied:
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// logStep logs a step that was taken, and why one cannot be: once for a reason.
// One that has to wait for its node to catch up is nothing to tell.
func (m *Membership) logStep(step memberStep, err error, said map[memberStep]string) {
	if err == nil {
		delete(said, step)
		m.Log.Info("Raft membership changed", "step", step.what, "node", step.nodeID)
		return
	}
	if errdefs.IsUnavailable(err) || said[step] == err.Error() {
		return
	}
	said[step] = err.Error()
	m.Log.Warn("Raft membership change deferred", "step", step.what, "node", step.nodeID, "error", err)
}

// memberStep is one change of the consensus' members.
type memberStep struct {
	what         string // appoint, add, promote, stand by, remove, release or transfer
	nodeID, addr string
}

// planMembership says what to change, removals last: they need the others.
func planMembership(v *state.View, peers []raftstore.Peer, self string, now time.Time) (steps []memberStep) {
	if v.Cluster() == nil {
		return nil
	}
	members := map[string]raftstore.Peer{}
	for _, p := range peers {
		members[p.ID] = p
	}
	for n := range v.Nodes() {
		p, isMember := members[n.ID]
		isManager := n.CurrentRole() == swarm.NodeRoleManager
		switch {
		case n.Spec.Role != swarm.NodeRoleManager && isManager && !isMember:
			steps = append(steps, memberStep{"release", n.ID, n.Addr})
		case n.Spec.Role != swarm.NodeRoleManager || n.Addr == "":
		case !isManager:
			steps = append(steps, memberStep{"appoint", n.ID, n.Addr})
		case !isMember || p.Addr != n.Addr:
			steps = append(steps, memberStep{"add", n.ID, n.Addr})
		}
	}
	if step, ok := planVote(candidates(v, peers, now), self); ok {
		steps = append(steps, step)
	}
	for _, p := range peers {
		n := v.Node(p.ID)
		if n != nil && n.Spec.Role == swarm.NodeRoleManager {
			continue
		}
		if p.ID == self {
			steps = append(steps, memberStep{"transfer", p.ID, p.Addr})
		} else {
			steps = append(steps, memberStep{"remove", p.ID, p.Addr})
		}
	}
	return steps
}

func (m *Membership) takeStep(ctx context.Context, s memberStep) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	switch s.what {
	case "appoint":
		if err := errors.Join(m.CheckLevel(ctx, s.nodeID), m.retire(ctx, s)); err != nil {
			return err
		}
		return m.setRole(ctx, s.nodeID, swarm.NodeRoleManager)
	case "release":
		return m.release(ctx, s)
	case "add":
		return m.Store.AddNonvoter(ctx, s.nodeID, s.addr)
	case "promote":
		return m.Store.Promote(ctx, s.nodeID)
	case "stand by":
		return m.Store.StandBy(ctx, s.nodeID)
	case "remove":
		if err := m.Store.RemovePeer(ctx, s.nodeID); err != nil {
			return err
		}
		return m.release(ctx, s)
	default: // a leader that is to go steps aside first
		return m.Store.TransferLeadership(ctx)
	}
}

// release makes a worker of a manager that the consensus has given up. That is in
// the log before this is: the one is not committed without the other.
func (m *Membership) release(ctx context.Context, s memberStep) error {
	if err := m.setRole(ctx, s.nodeID, swarm.NodeRoleWorker); err != nil {
		return err
	}
	_ = m.retire(ctx, s) // to be quick: its own state stands still, but a session will tell it
	return nil
}

// setRole writes which role a node has now, if that is still what it should have.
func (m *Membership) setRole(ctx context.Context, nodeID string, role swarm.NodeRole) error {
	return m.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		n := v.Node(nodeID)
		if n == nil || n.Spec.Role != role || n.CurrentRole() == role {
			return nil, nil
		}
		next := *n
		next.Role = role
		return []state.Change{state.Put(&next)}, nil
	})
}

// WaitsFor says why a node does not have the role yet that it should have, as
// far as this manager leads; empty: nothing keeps it.
func (m *Membership) WaitsFor(nodeID string) string {
	if waits := m.waits.Load(); waits != nil {
		return (*waits)[nodeID]
	}
	return ""
}

// PathRefill is where a manager says that it has no log, because it is new or has lost
// its own. The leader answers with a raftstore.Admission: with that the manager may
// begin with an empty one.
const PathRefill = "/rpc/refill"

// Refill admits the calling manager. One that had a vote is out of the consensus then.
// Since its node is still to be a manager, it is added again at once, and has a vote
// when it has caught up: see Membership.
func (m *Membership) Refill(_ http.ResponseWriter, r *http.Request) (raftstore.Admission, error) {
	nodeID := authz.ByCertificate(r).Name
	admission, removed, err := m.Store.Admit(r.Context(), nodeID)
	if err != nil {
		return admission, err
	}
	if removed {
		m.Log.Warn("resynchronizing a manager that lost its Raft log", "node", nodeID)
		wakeup.Send(m.emptied)
	}
	return admission, nil
}

// PathRetire is where any node is told that it is a worker. It answers with 200
// once it runs no manager and has forgotten the log of the one that it ran. ParamNode
// has the id of the node that is meant: its machine may be another one by now.
const (
	PathRetire = "/rpc/retire"
	ParamNode  = "node"
)

// retire tells a node that it is a worker, and returns nil if it is nothing else
// any more. A node that is promoted again before that would forget the log that
// it votes by.
func (m *Membership) retire(ctx context.Context, s memberStep) error {
	if m.Nodes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, summonTime)
	defer cancel()
	err := noderpc.Send(ctx, m.Nodes.RoundTrip, noderpc.Post(s.addr, PathRetire+"?"+ParamNode+"="+s.nodeID, nil))
	switch {
	case noderpc.IsUnreachable(err): // without its kind ErrUnavailable, which logStep would not report
		return fmt.Errorf("node %s is unreachable at %s: %s: %w", s.nodeID, s.addr, err.Error(), errdefs.ErrFailedPrecondition)
	case err != nil:
		return fmt.Errorf("node %s is not ready to change role: %w: %w", s.nodeID, err, errdefs.ErrUnavailable)
	}
	return nil
}
