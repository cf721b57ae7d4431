package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/node/enroll"
	"shoal/node/statedir"
	"shoal/worker"
)

const (
	// purgeTimeout bounds how long a node that leaves stops its containers.
	purgeTimeout = 5 * time.Minute
	// replicationDelay is how long a follower is given to learn of a committed change.
	replicationDelay = time.Second
	// demotionTimeout bounds the removal of a manager from Raft, and the renewal of its certificate.
	demotionTimeout = 10 * time.Second
)

func (n *Node) handleLeave(w http.ResponseWriter, r *http.Request) error {
	force := false
	if text := r.URL.Query().Get("force"); text != "" {
		var err error
		if force, err = strconv.ParseBool(text); err != nil {
			return apierr.Invalid("force: %q must be true or false", text)
		}
	}
	// A client that goes away must not leave half a node behind.
	notes, err := n.leave(context.WithoutCancel(r.Context()), force)
	if err == nil && len(notes) > 0 { // Docker's response has no body
		wire.WriteJSON(w, notes)
	}
	return err
}

// leave takes this node out of its cluster: its tasks stop, its containers and
// everything that it knows of the cluster are removed, but for who it was.
// The notes say how to use the data of its volumes.
func (n *Node) leave(ctx context.Context, force bool) (notes []string, _ error) {
	n.change.Lock()
	defer n.change.Unlock()
	return n.leaveLocked(ctx, force)
}

func (n *Node) leaveLocked(ctx context.Context, force bool) (notes []string, _ error) {
	m, failure := n.current()
	if m == nil {
		return nil, errNotPart
	}
	if !force {
		m.awaitDemotion(ctx)
		if err := m.whyStay(failure); err != nil {
			return nil, err
		}
	}
	if errdefs.IsConflict(failure) {
		n.stop(m) // a copy: the node itself stays
	} else {
		othersHaveState := m.backUpIfLast()
		m.stepDown(ctx)
		m.sayGoodbye()
		n.stop(m)
		if othersHaveState {
			if err := m.keepBackupKey(nil); err != nil {
				n.log.Warn("failed to remove the key of the automatic backups", "error", err)
			}
		}
		m.tellLeft(ctx)
		if err := enroll.KeepIdentity(n.cfg.dir(), m.credential.Load(), m.record.Load()); err != nil {
			n.log.Warn("failed to save the node identity; rejoining will create a new node", "error", err)
		}
	}
	m.removeIngress()
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	var purge error
	if clusterID := m.record.Load().ClusterID; clusterID != "" {
		// Not the member's worker: one that could not start has none.
		if err := worker.Purge(ctx, n.cfg.Engine, n.cfg.WorkerEngine, clusterID, n.cfg.fileDir(m.record.Load().NodeID)); err != nil {
			purge = fmt.Errorf("the node has left, but some of its containers or networks could not be removed: %w", err)
		}
		notes = n.releaseVolumes(ctx)
	}
	return notes, errors.Join(purge, n.sockets.Remove(), n.cfg.dir().Wipe())
}

// removeIngress only warns: the proxy also exits when the state is wiped, and the floating address expires.
func (m *member) removeIngress() {
	if m.worker == nil {
		return
	}
	if err := m.worker.RemoveIngress(); err != nil {
		m.log.Warn("failed to remove the ingress proxy", "error", err)
	}
}

// releaseVolumes only warns: a container that is not a task may keep using a volume. It logs
// the notes too, because Docker's client does not show them.
func (n *Node) releaseVolumes(ctx context.Context) []string {
	if n.cfg.WorkerEngine != nil {
		return nil // a test's engine
	}
	notes, err := worker.ReleaseVolumes(ctx, n.cfg.Engine, n.log)
	if err != nil {
		n.log.Warn("failed to release some volumes after leaving", "error", err)
	}
	for _, note := range notes {
		n.log.Info("a volume remains after leaving", "note", note)
	}
	return notes
}

// tellLeft tells the leader that this node has left, so that its tasks move at
// once. If nobody can be told, the silence will say it some seconds later.
func (m *member) tellLeft(ctx context.Context) {
	if m.credential.Load() == nil {
		return // it never ran
	}
	ctx, cancel := context.WithTimeout(ctx, 2*noderpc.CallTime) // a follower forwards it
	defer cancel()
	transport := manager.NewTransport(m.dial)
	defer transport.CloseIdleConnections()
	for _, peer := range m.managerAddrs() {
		if peer.NodeID == m.record.Load().NodeID {
			continue
		}
		if err := noderpc.Send(ctx, transport.RoundTrip, noderpc.Post(peer.Addr, manager.PathLeave, nil)); err == nil {
			return
		}
	}
	m.log.Info("failed to notify a manager before leaving; the node will be marked down after the heartbeat timeout")
}

// awaitDemotion waits for a demotion in progress, because "node demote" returns before the role has changed.
func (m *member) awaitDemotion(ctx context.Context) {
	mgr := m.manager()
	if mgr == nil {
		return
	}
	waitAtMost := func(limit time.Duration) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		_ = m.demoted(ctx) // the caller checks the role
	}
	waitAtMost(replicationDelay)
	if self := mgr.View().Node(m.record.Load().NodeID); self != nil && self.Spec.Role == swarm.NodeRoleWorker {
		waitAtMost(demotionTimeout)
	}
}

// whyStay is why this node does not leave without force; nil: it may.
func (m *member) whyStay(failure error) error {
	switch mgr := m.manager(); {
	case errors.Is(failure, statedir.ErrLocked):
		return errLockedLeave
	case m.role() != pki.RoleManager:
		return nil
	case mgr == nil:
		return managerStays(m.record.Load().NodeID, 0, 0)
	default:
		voters, reachable := mgr.Count()
		return managerStays(m.record.Load().NodeID, voters, reachable)
	}
}

// managerStays is why a manager does not simply leave, in Swarm's words, and what to
// do instead. Without voters nothing is known of the others.
func managerStays(nodeID string, voters, reachable int) error {
	text := "You are attempting to leave the swarm on a node that is participating as a manager. "
	switch {
	case voters == 1:
		return apierr.Unavailable("%sRemoving the last manager erases all current state of the swarm. Use `--force` to ignore this message.", text)
	case voters == 0:
		text += "Doing so may lose the consensus of your cluster. "
	case reachable-1 < voters/2+1:
		text += fmt.Sprintf("Removing this node leaves %d managers out of %d. Without a Raft quorum your swarm will be inaccessible. ", reachable-1, voters)
	}
	return apierr.Unavailable("%sThe only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. Use `--force` to suppress this message. To leave safely, first run `shoal node demote %s` on another manager.", text, nodeID)
}

// stepDown asks the other managers to go on without this one, as far as it can
// be done quickly: a manager that is forced to leave leaves anyway.
func (m *member) stepDown(ctx context.Context) {
	mgr := m.manager()
	if mgr == nil || m.role() != pki.RoleManager { // a demoted manager takes a moment to stop
		return
	}
	if voters, _ := mgr.Count(); voters <= 1 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, demotionTimeout)
	defer cancel()
	if err := mgr.Resign(ctx); err != nil {
		m.log.Warn("failed to notify the other managers before leaving: run `shoal node demote NODE` and `shoal node rm NODE` on one of them", "error", err)
	}
}

// sayGoodbye makes gossip tell the others that the node has gone for good.
func (m *member) sayGoodbye() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gossip != nil {
		m.gossip.Leave()
	}
}
