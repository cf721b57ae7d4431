package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"

	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

// A manager's data key is replaced whenever a key of the cluster is that says that
// a disk may have been in other hands: the unlock key, or the root. First data.key
// gets the new key in front of the old one, so that both open what is on disk.
// Then all of that is sealed anew, and last the old key goes. A manager that was
// stopped in between goes on where it was.

// keepKeys has the data key on disk sealed as the cluster wants it, and replaces it
// when it is time; without a manager it is not sealed. What fails is tried again
// with the next change.
func (m *member) keepKeys(ctx context.Context, mgr *manager.Manager) {
	var unlockKey []byte
	var cluster *state.Cluster
	root := m.record.Load().KeyRoot
	if mgr != nil {
		cluster = mgr.View().Cluster()
		if cluster == nil || mgr.Ready() != nil {
			return // it may have missed the last change of the key
		}
		sum := sha256.Sum256(cluster.RootCert)
		unlockKey, root = cluster.UnlockKey, hex.EncodeToString(sum[:])
	}
	if err := m.keepBackupKey(cluster); err != nil {
		m.log.Error("failed to update the key of the automatic backups", "error", err)
	}
	if err := m.beginKey(unlockKey, root); err != nil {
		m.log.Error("failed to apply the autolock setting to the data key", "error", err)
		return
	}
	if !m.rekeying() {
		return
	}
	if err := m.finishKey(ctx, mgr, root); err != nil {
		if ctx.Err() == nil {
			m.log.Error("failed to rotate the data key", "error", err)
		}
		return
	}
	m.log.Info("data key rotated", "locked", len(unlockKey) > 0)
}

// beginKey writes data.key, with another key in front if one is due.
func (m *member) beginKey(unlockKey []byte, root string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.record.Load().KeyRoot
	relock := !bytes.Equal(unlockKey, m.unlockKey)
	if !relock && (known == root || len(m.key) > pki.DataKeySize) {
		return nil
	}
	keys := m.key
	_, err := os.Lstat(m.cfg.dir().Record())
	switch {
	case errors.Is(err, os.ErrNotExist): // the membership has just begun, and so has its key
		if !relock {
			return nil
		}
	case err != nil:
		return err
	case !relock && known == "": // it began with a version of shoal that did not note the root
		next := *m.record.Load()
		next.KeyRoot = root
		m.record.Store(&next)
		return next.Save(m.cfg.dir().Record())
	default:
		keys = append(pki.NewDataKey(), m.key...)
	}
	if err := statedir.WriteDataKey(m.cfg.dir().DataKey(), keys, unlockKey); err != nil {
		return err
	}
	m.key, m.unlockKey = keys, unlockKey
	return nil
}

func (m *member) rekeying() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.key) > pki.DataKeySize
}

// finishKey seals all that this node has on disk with its new data key, then
// forgets the old one.
func (m *member) finishKey(ctx context.Context, mgr *manager.Manager, root string) error {
	m.mu.Lock()
	keys := m.key
	m.mu.Unlock()
	if mgr != nil {
		if err := mgr.Rekey(ctx, keys); err != nil {
			return err
		}
	}
	key := keys[:pki.DataKeySize:pki.DataKeySize]
	if err := m.credential.Load().Reseal(key); err != nil {
		return fmt.Errorf("encrypt the private key: %w", err)
	}
	if err := m.worker.Reseal(key); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	next := *m.record.Load()
	if err := next.Reseal(keys); err != nil {
		return err
	}
	next.KeyRoot = root
	if err := next.Save(m.cfg.dir().Record()); err != nil {
		return err
	}
	m.record.Store(&next)
	if err := statedir.WriteDataKey(m.cfg.dir().DataKey(), key, m.unlockKey); err != nil {
		return err
	}
	m.key = key
	return nil
}
