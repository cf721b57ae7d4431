package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/backoff"
	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/statedir"
	"shoal/raftstore"
)

// checkLog refuses to run a manager whose Raft log is gone. With an empty one
// it would vote again in terms that it has voted in, and count as a witness of
// writes that it does not have: an acknowledged write could be lost.
func (m *member) checkLog() error {
	if !m.record.Load().HasLog {
		return nil
	}
	path := filepath.Join(m.cfg.dir().RaftDir(), "raft.db")
	if info, err := os.Stat(path); err == nil && info.Size() > 0 || err != nil && !os.IsNotExist(err) {
		return nil // opening it says the rest
	}
	return fmt.Errorf("%s is missing or empty, but this manager had a Raft log: %w", path, errdefs.ErrDataLoss)
}

// logLost reports whether a manager does not run because its log cannot be read.
// The data key has opened this node's certificate before, so if it does not open
// the log, then that is damaged, too.
func logLost(err error) bool { return errdefs.IsDataLoss(err) || errdefs.IsPermissionDenied(err) }

// refill has a manager whose log is lost begin anew. The others take it out of the
// consensus, and in again as one that has no vote until it has all that they have.
// Only then may it run: it has forgotten what it voted for and what it confirmed.
func (m *member) refill(ctx context.Context, lost error) error {
	self := m.record.Load().NodeID
	if !slices.ContainsFunc(m.managers(), func(p pki.Manager) bool { return p.NodeID != self }) {
		if errors.Is(lost, raftstore.ErrMetaPage) {
			return fmt.Errorf("%w: no other manager has a copy: run `shoal recover`, which may lose the last write, or `shoal restore`", lost)
		}
		return fmt.Errorf("%w: no other manager has a copy: restore the latest backup with `shoal restore`", lost)
	}
	m.log.Error("Raft log lost; resynchronizing from the other managers", "error", lost)
	if _, err := m.admission(ctx, func(err error) {
		m.node.setError(fmt.Errorf("%w: cannot resynchronize from the other managers yet: %w", lost, err))
	}); err != nil {
		return err
	}
	return m.putAside()
}

// admission asks the leader to take this node in as a manager without a log, until
// it does. What keeps it from that is told each time.
func (m *member) admission(ctx context.Context, tell func(error)) (a raftstore.Admission, err error) {
	wait := backoff.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}
	for m.role() == pki.RoleManager {
		if err = m.rpc(ctx, manager.PathRefill, nil, &a); err == nil {
			return a, nil
		}
		tell(err)
		if err := wait.Wait(ctx); err != nil {
			return a, err
		}
	}
	return a, errNoManager
}

// errNoManager ends what only a manager does.
var errNoManager = errors.New("this node has been demoted")

// putAside makes room for a new log. The damaged one stays for those who want to
// know what happened to it, until there is another.
func (m *member) putAside() error {
	if err := os.RemoveAll(m.cfg.dir().DamagedDir()); err != nil {
		return err
	}
	if err := os.Rename(m.cfg.dir().RaftDir(), m.cfg.dir().DamagedDir()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := durable.SyncDir(m.cfg.StateDir); err != nil {
		return err
	}
	m.remember(func(r *statedir.Record) { r.HasLog = false })
	return m.saveRecord()
}

// noteLog remembers that from now on this manager has a log to lose, and of which
// era that is.
func (m *member) noteLog(era uint64) {
	if r := m.record.Load(); m.isReady() && (!r.HasLog || r.LogEra != era) {
		m.remember(func(r *statedir.Record) { r.HasLog, r.LogEra = true, era })
	}
	m.enter(era)
}

// forgetLog removes the log of a node that is no manager any more: its votes
// and its log mean nothing to the others.
func (m *member) forgetLog() error {
	if m.record.Load().HasLog {
		m.remember(func(r *statedir.Record) { r.HasLog, r.Level, r.LevelVersion = false, 0, "" })
	}
	return removeAll(m.cfg.dir().RaftDir())
}
