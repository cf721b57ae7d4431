package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"shoal/core/backupkey"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

// keepBackupKey stores the key of a manager's automatic backups, so that they outlast its log. It is protected like
// the data key. cluster is nil on a worker, which must not be able to read the backups from its time as a manager.
func (m *member) keepBackupKey(cluster *state.Cluster) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	path := m.cfg.dir().BackupKey(m.record.Load().ClusterID)
	if cluster == nil {
		m.storedBackupKeys = nil
		return durable.Discard(path)
	}
	keys := slices.Concat(cluster.BackupKey, cluster.UnlockKey)
	if len(cluster.BackupKey) == 0 || bytes.Equal(keys, m.storedBackupKeys) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := statedir.WriteDataKey(path, cluster.BackupKey, cluster.UnlockKey); err != nil {
		return err
	}
	m.storedBackupKeys = keys
	return nil
}

// backUpIfLast saves the state of a manager that leaves, unless it reports that other managers go on with it.
func (m *member) backUpIfLast() (othersHaveState bool) {
	mgr := m.manager()
	if mgr == nil {
		return false
	}
	if voters, _ := mgr.Count(); voters > 1 && mgr.Ready() == nil {
		return true
	}
	if err := mgr.SaveBackup(); err != nil {
		m.log.Warn("failed to back up the cluster state before leaving", "error", err)
	}
	return false
}

// backupKeyFor returns the key of a cluster's backups. given is that key, the unlock key for this host's copy, or empty.
func (n *Node) backupKeyFor(clusterID, given string) ([]byte, error) {
	unlockKey, errUnlock := pki.ParseUnlockKey(given)
	if given != "" && errUnlock != nil {
		return backupkey.Parse(given)
	}
	path := n.cfg.dir().BackupKey(clusterID)
	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		return nil, apierr.Invalid("this host has no key for the backups of cluster %s: pass --key-file with the key from 'shoal backup --show-key'", clusterID)
	}
	if m, _ := n.current(); m != nil && given == "" {
		m.mu.Lock()
		unlockKey = m.unlockKey
		m.mu.Unlock()
	}
	key, isLocked, err := statedir.LoadDataKey(path, unlockKey)
	if isLocked && err != nil {
		return nil, apierr.Invalid("this host's backup key is locked: pass --key-file with the cluster's last unlock key, or with the backup key")
	}
	return key, err
}
