package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/statedir"
)

// handleRecover answers POST /shoal/v1/recover.
func (n *Node) handleRecover(_ http.ResponseWriter, r *http.Request) (string, error) {
	// A client that goes away must not leave half a cluster behind.
	return n.recover(context.WithoutCancel(r.Context()), api.NodeAddresses{})
}

// recover makes this manager the only one of its cluster, after a majority has
// been lost for good. The worker's part stands still for a moment; containers
// run on, here and elsewhere.
func (n *Node) recover(ctx context.Context, to api.NodeAddresses) (nodeID string, err error) {
	n.change.Lock()
	defer n.change.Unlock()
	m, err := n.lost(ctx)
	if err != nil || m == nil {
		return "", err
	}
	isOnlyManager := false
	if mgr := m.manager(); mgr != nil {
		voters, _ := mgr.Count()
		isOnlyManager = voters == 1 && mgr.Ready() == nil
	}
	restarted, err := m.changeGivenAddresses(ctx, to)
	if err != nil {
		return "", err
	}
	r := m.record.Load()
	if isOnlyManager {
		if !await(ctx, restarted) {
			return "", apierr.Unavailable(noSessionYet)
		}
		return r.NodeID, nil
	}
	n.stop(m)
	era, err := manager.Recover(m.replica())
	if err == nil {
		next := *r
		next.Era, next.LogEra = era, era
		next.Managers = []pki.Manager{{NodeID: r.NodeID, Addr: r.Advertise}}
		r, err = &next, next.Save(n.cfg.dir().Record())
	}
	again := newMember(n, r, nil)
	again.key, again.unlockKey = m.key, m.unlockKey // what is unlocked stays so
	n.start(again)                                  // as it was, if nothing came of it
	if err != nil {
		return "", err
	}
	n.log.Warn("recovered as the only manager; other managers will rejoin as workers", "era", era)
	return r.NodeID, n.awaitReady(ctx, again)
}

// electionWait is how long there may be no leader while managers elect one.
const electionWait = 5 * time.Second

// lost returns this node's membership if its cluster cannot help itself: there
// is no leader, or no other manager.
func (n *Node) lost(ctx context.Context) (*member, error) {
	m, failure := n.current()
	if m == nil {
		return nil, errNotPart
	}
	if errors.Is(failure, statedir.ErrLocked) {
		return nil, statedir.ErrLocked
	}
	if m.role() != pki.RoleManager {
		return nil, errWorker
	}
	if m.record.Load().GivenUp() {
		return nil, apierr.Precondition("%v", errGivenUp)
	}
	mgr := m.manager()
	if mgr == nil {
		return m, nil // it cannot run, which may be why somebody is here
	}
	ctx, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	if voters, _ := mgr.Count(); voters > 1 && mgr.Led(ctx) {
		return nil, apierr.Precondition("the cluster has a leader and does not need recovery: see `shoal node ls`; remove a lost manager with `shoal node demote NODE` and `shoal node rm --force NODE`; to restore a backup, first demote all other managers")
	}
	return m, nil
}

// replica is this manager's log, while it does not run.
func (m *member) replica() manager.Replica {
	r := m.record.Load()
	key, _ := m.openDataKey() // without it the log does not open, which says so
	return manager.Replica{Dir: m.cfg.dir().RaftDir(), NodeID: r.NodeID, Addr: r.Advertise, Key: key, Level: m.cfg.Level, Log: m.log}
}
