package node

import (
	"context"
	"errors"
	"fmt"

	"shoal/internal/net/pki"
	"shoal/internal/wakeup"
	"shoal/node/listener"
	"shoal/node/statedir"
)

// errNewEra ends a run of a member so that the next one begins in the era that
// this node has heard of.
var errNewEra = errors.New("the cluster was recovered")

// errGivenUp is why a node does not run the manager that its certificate names.
var errGivenUp = errors.New("this manager is stale because the cluster was recovered from another manager or a backup: it becomes a worker when it reaches a current manager; if none is left, run `shoal leave --force` here")

// enter takes in that the cluster is in an era. A later one than this node knows
// ends its sessions, and its part as a manager of the one before.
func (m *member) enter(era uint64) {
	if era <= m.record.Load().Era {
		return
	}
	m.log.Warn("the cluster was recovered; switching to the new managers", "era", era)
	m.remember(func(r *statedir.Record) { r.Era = era })
	wakeup.Send(m.newEra)
}

func (m *member) era() uint64 { return m.record.Load().Era }

// watchEra ends the run when another era has begun.
func (m *member) watchEra(ctx context.Context) error {
	select {
	case <-m.newEra:
		return errNewEra
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitRole waits, where a manager was given up, until the certificate has
// changed. Managers of its cluster say what this node is now.
func (m *member) awaitRole(ctx context.Context, changed <-chan struct{}) error {
	m.log.Warn("no manager is running on this node", "error", errGivenUp)
	m.node.setError(errGivenUp)
	m.renewer.SetRole(pki.RoleWorker)
	select {
	case <-changed:
		m.checkReady() // the session may have come first
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// raftProtocol is what managers of this era speak among themselves. Those of
// another one have another name for it, so that no connection comes to be: to an
// old log, managers of today may still be members. A run keeps the name that it
// began with: once it has heard of another era, its log is still the old one.
func (m *member) raftProtocol() string {
	if era := m.era(); era > 0 {
		return fmt.Sprintf("%s.%d", listener.ProtocolRaft, era)
	}
	return listener.ProtocolRaft
}
