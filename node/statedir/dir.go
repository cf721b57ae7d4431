// Package statedir owns the layout of the state directory, the node record and
// the data key file.
package statedir

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
	"shoal/internal/host/durable"
)

// Dir is the path of a state directory.
type Dir string

// Prepare makes the state directory and locks it: two daemons on one
// directory would be two nodes with one identity.
func (d Dir) Prepare() (*os.File, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, fmt.Errorf("state directory: %w", err)
	}
	if err := os.Chmod(string(d), 0o700); err != nil { //nolint:gosec // a directory
		return nil, fmt.Errorf("state directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(string(d), "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("state directory: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		lock.Close()
		return nil, apierr.Precondition("state directory %s is in use by another shoal daemon", string(d))
	}
	return lock, nil
}

// Release gives up the lock that Prepare returned. Closing it is not enough, because a
// child process shares the lock between fork and exec.
func Release(lock *os.File) {
	_ = unix.Flock(int(lock.Fd()), unix.LOCK_UN) // otherwise closing releases it
	lock.Close()
}

// CertDir holds the node's certificate and private key.
func (d Dir) CertDir() string { return filepath.Join(string(d), "certificates") }

// RaftDir holds a manager's log and snapshots.
func (d Dir) RaftDir() string { return filepath.Join(string(d), "raft") }

// RestoredDir holds a restored log until it replaces RaftDir.
func (d Dir) RestoredDir() string { return filepath.Join(string(d), "raft.restored") }

// DamagedDir is what RaftDir was before it was refilled.
func (d Dir) DamagedDir() string { return filepath.Join(string(d), "raft.damaged") }

// BackupDir holds automatic backups.
func (d Dir) BackupDir() string { return filepath.Join(string(d), "backups") }

// BackupKey is the path of the key of a cluster's backups. It is outside BackupDir, which users copy elsewhere.
func (d Dir) BackupKey(clusterID string) string {
	return filepath.Join(string(d), "backup-keys", url.PathEscape(clusterID)+".key")
}

// WorkerDir holds the worker's assignments.
func (d Dir) WorkerDir() string { return filepath.Join(string(d), "worker") }

// DashboardCert is the path of the dashboard's self-signed certificate and its key.
func (d Dir) DashboardCert() string { return filepath.Join(string(d), "dashboard.pem") }

// Record is the path of the node record.
func (d Dir) Record() string { return filepath.Join(string(d), "node.json") }

// DataKey is the path of the data key.
func (d Dir) DataKey() string { return filepath.Join(string(d), "data.key") }

// Unfinished is there while an init or join has not come to its end: what else
// is there without a record is debris then, and no loss.
func (d Dir) Unfinished() string { return filepath.Join(string(d), "unfinished") }

// Begin makes room for a new membership.
func (d Dir) Begin() error {
	if err := d.Wipe(); err != nil {
		return err
	}
	return durable.Write(d.Unfinished(), nil)
}

// Leftovers is what there is of a membership without its record.
func (d Dir) Leftovers() (found []string) {
	for _, path := range []string{d.RaftDir(), d.WorkerDir(), d.CertDir(), d.DataKey()} {
		if _, err := os.Lstat(path); err == nil {
			found = append(found, path)
		}
	}
	return found
}

// Wipe forgets the cluster that this node was in. The lock stays, and so do
// backups and their key: who leaves by mistake needs them.
func (d Dir) Wipe() error {
	if err := durable.Discard(d.Record()); err != nil { // first: what is left without it is no membership
		return fmt.Errorf("remove cluster state: %w", err)
	}
	for _, path := range []string{d.RaftDir(), d.RestoredDir(), d.DamagedDir(), d.WorkerDir(), d.CertDir()} {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove cluster state: %w", err)
		}
	}
	if err := errors.Join(durable.Discard(d.DataKey()), durable.Remove(d.Unfinished())); err != nil {
		return fmt.Errorf("remove cluster state: %w", err)
	}
	return nil
}

// Earlier is where a node that has left keeps who it was.
func (d Dir) Earlier() Dir { return Dir(filepath.Join(string(d), "earlier")) }
