package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/enroll"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// maxBackup is far above the state of the largest cluster that we know.
const maxBackup = 4 << 30

// backupManager is this node's manager, whether there is a leader or not.
func (n *Node) backupManager() (*manager.Manager, error) {
	m, _ := n.current()
	if m == nil {
		return nil, errNotPart
	}
	if mgr := m.manager(); mgr != nil {
		return mgr, nil
	}
	return nil, errWorker
}

func (n *Node) handleBackup(w http.ResponseWriter, _ *http.Request) error {
	mgr, err := n.backupManager()
	if err != nil {
		return err
	}
	data, _, err := mgr.Backup()
	if err != nil {
		return err
	}
	sum := sha256.Sum256(data)
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.Header().Set(api.BackupSumHeader, hex.EncodeToString(sum[:]))
	_, _ = w.Write(data) // the client has gone, if it fails
	return nil
}

func (n *Node) handleBackupKey(_ http.ResponseWriter, _ *http.Request) (string, error) {
	mgr, err := n.backupManager()
	if err != nil {
		return "", err
	}
	return mgr.BackupKey()
}

// handleRestore takes a backup and makes this node the only manager of its
// cluster.
func (n *Node) handleRestore(w http.ResponseWriter, r *http.Request) (string, error) {
	header, whole, err := raftstore.PeekBackup(http.MaxBytesReader(w, r.Body, maxBackup))
	if err != nil {
		return "", err
	}
	key, err := n.backupKeyFor(header.Cluster, r.Header.Get(api.BackupKeyHeader))
	if err != nil {
		return "", err
	}
	b, backup, err := raftstore.OpenBackup(whole, key)
	if err != nil {
		return "", err
	}
	q := r.URL.Query()
	nodeID, err := n.restore(context.WithoutCancel(r.Context()), backup, q.Get("listenAddr"), q.Get("advertiseAddr"), nil)
	if err != nil {
		return "", err
	}
	n.log.Warn("cluster restored from backup", "cluster", b.Cluster, "made", b.At)
	return nodeID, nil
}

// beforeRestore is called when a restore has passed its checks, with the time that becomes the cluster's RestoredAt.
type beforeRestore func(context.Context, time.Time) error

// run returns that time. There may be no function.
func (before beforeRestore) run(ctx context.Context) (time.Time, error) {
	now := time.Now().UTC()
	if before == nil {
		return now, nil
	}
	return now, before(ctx, now)
}

func (n *Node) restore(ctx context.Context, backup *state.View, listen, advertise string, before beforeRestore) (nodeID string, err error) {
	n.change.Lock()
	defer n.change.Unlock()
	if m, _ := n.current(); m != nil {
		if backup.IsTrialRebuild() {
			return "", apierr.Precondition("a trial needs a host that is in no cluster: choose another")
		}
		return n.restoreHere(ctx, backup, api.NodeAddresses{ListenAddr: listen, AdvertiseAddr: advertise}, before)
	}
	e, err := n.enrollment(listen, advertise, "")
	if err != nil {
		return "", err
	}
	m, err := n.restored(ctx, backup, e, before)
	if err != nil {
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	return n.comeUp(ctx, m)
}

// restored writes what a new host needs to manage the cluster of a backup.
func (n *Node) restored(ctx context.Context, backup *state.View, e enroll.Enrollment, before beforeRestore) (*member, error) {
	first, err := e.FirstManager(ctx, backup.Cluster(), "")
	if err != nil {
		return nil, err
	}
	now, err := before.run(ctx)
	if err != nil {
		return nil, err
	}
	r := first.Record
	replica := manager.Replica{Dir: e.Dir.RaftDir(), NodeID: r.NodeID, Addr: r.Advertise, Key: first.DataKey, Level: e.Level, Log: n.log}
	r.Era, err = manager.Restore(replica, backup, first.Node, manager.Known{}, now)
	return newMember(n, r, nil), err
}

// restoreHere puts a backup in the place of what this manager knows. It stays
// the node that it is, and its containers run on.
func (n *Node) restoreHere(ctx context.Context, backup *state.View, to api.NodeAddresses, before beforeRestore) (nodeID string, err error) {
	m, err := n.lost(ctx)
	if err != nil {
		return "", err
	}
	r := *m.record.Load()
	if r.ClusterID != backup.Cluster().ID {
		return "", apierr.Precondition("the backup belongs to cluster %s, but this node is in cluster %s: run `shoal leave --force` first", backup.Cluster().ID, r.ClusterID)
	}
	if _, err := m.changeGivenAddresses(ctx, to); err != nil {
		return "", err
	}
	r = *m.record.Load()
	aside := m.replica()
	aside.Dir = n.cfg.dir().RestoredDir()
	if err := os.RemoveAll(aside.Dir); err != nil { // of a try that was cut short
		return "", err
	}
	now, err := before.run(ctx)
	if err != nil {
		return "", err
	}
	if r.Era, err = manager.Restore(aside, backup, nil, m.known(ctx, backup), now); err != nil {
		return "", err
	}
	r.LogEra = r.Era
	r.Managers = []pki.Manager{{NodeID: r.NodeID, Addr: r.Advertise}}
	n.stop(m)
	err = os.RemoveAll(n.cfg.dir().RaftDir())
	if err == nil {
		err = os.Rename(aside.Dir, n.cfg.dir().RaftDir())
	}
	if err == nil {
		err = r.Save(n.cfg.dir().Record())
	}
	again := newMember(n, &r, nil)
	n.start(again)
	if err != nil {
		return "", fmt.Errorf("install the restored state: %w: %w", err, errdefs.ErrInternal)
	}
	return r.NodeID, n.awaitReady(ctx, again)
}

// known is empty if the manager cannot run, as with a damaged log.
func (m *member) known(ctx context.Context, backup *state.View) manager.Known {
	mgr := m.manager()
	if mgr == nil {
		return manager.Known{}
	}
	ctx, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	return mgr.Known(ctx, backup)
}
