package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/durable"
	"shoal/internal/pki"
	"shoal/manager/api"
)

// What is on a node's disk is sealed with its data key. The managers of a cluster
// that locks them keep that sealed, too, with the cluster's unlock key, which is
// on no disk in the clear: one that starts is locked until someone gives it.

const (
	// dataKeySize is that of one data key. While it is being replaced, the one
	// before it follows in the same file, and wherever the data key is passed on.
	dataKeySize = 32
	// lockHeader begins a data key that is sealed.
	lockHeader = "shoal-lock/1\n"
	// keyHeader begins one that is not, since 2026-12-23; before, nothing did.
	keyHeader = "shoal-key/1\n"
)

// Swarm's words: scripts match them.
var (
	errLocked      = unavailable(`Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.`)
	errLockedLeave = unavailable("Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.")
	errWrongKey    = errdefs.ErrInvalidArgument.WithMessage("swarm could not be unlocked: invalid key provided")
	errNotLocked   = errdefs.ErrConflict.WithMessage("swarm is not locked")
)

// makeDataKey makes the key that seals what this node keeps on disk.
func makeDataKey(path string) ([]byte, error) {
	key := newKey()
	return key, writeDataKey(path, key, nil)
}

// writeDataKey writes the data key, sealed if there is an unlock key.
func writeDataKey(path string, key, unlockKey []byte) error {
	if len(unlockKey) == 0 {
		return durable.Keep(path, append([]byte(keyHeader), key...))
	}
	sealer, err := newSealer(unlockKey)
	if err != nil {
		return err
	}
	return durable.Keep(path, sealer.Seal([]byte(lockHeader), nil, key, []byte(lockHeader)))
}

// loadDataKey reads the data key. Another one in its place would open nothing.
// One that is sealed needs the right unlock key: errLocked without any,
// errWrongKey with another.
func loadDataKey(path string, unlockKey []byte) (key []byte, locked bool, err error) {
	data, err := durable.Load(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, false, failed("data key %s is missing, so the node's state cannot be decrypted; restore it from a backup, or run `shoal leave --force` here and join again", path)
	}
	if err != nil {
		return nil, false, err
	}
	data = bytes.TrimPrefix(data, []byte(keyHeader))
	sealed, locked := bytes.CutPrefix(data, []byte(lockHeader))
	switch {
	case locked && len(unlockKey) == 0:
		return nil, true, errLocked
	case locked:
		sealer, err := newSealer(unlockKey)
		if err != nil {
			return nil, true, err
		}
		if data, err = sealer.Open(nil, nil, sealed, []byte(lockHeader)); err != nil {
			return nil, true, errWrongKey
		}
	}
	if len(data) == 0 || len(data)%dataKeySize != 0 {
		return nil, locked, fmt.Errorf("data key %s has %d bytes, expected %d", path, len(data), dataKeySize)
	}
	return data, locked, nil
}

// openDataKey gets the data key, with the unlock key in the daemon's file if it
// takes one. Once a membership has it, it keeps it in memory.
func (m *member) openDataKey() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.key != nil {
		return m.key, nil
	}
	key, locked, err := loadDataKey(m.cfg.dataKey(), nil)
	if locked && m.cfg.UnlockKeyFile != "" {
		text, failure := os.ReadFile(m.cfg.UnlockKeyFile)
		if failure != nil {
			return nil, fmt.Errorf("%w (%w)", err, failure)
		}
		unlockKey, failure := pki.ParseUnlockKey(string(text))
		if failure == nil {
			key, _, failure = loadDataKey(m.cfg.dataKey(), unlockKey)
		}
		if failure != nil {
			return nil, fmt.Errorf("%w (%s: %w)", errLocked, m.cfg.UnlockKeyFile, failure)
		}
		m.log.Info("unlocked with the unlock key file", "file", m.cfg.UnlockKeyFile)
		m.key, m.unlockKey, err = key, unlockKey, nil
	}
	if err == nil {
		m.key = key
	}
	return key, err
}

// unlock opens the data key, and lets the node start with it.
func (m *member) unlock(unlockKey []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.key != nil {
		return errNotLocked
	}
	key, locked, err := loadDataKey(m.cfg.dataKey(), unlockKey)
	if err != nil {
		return err
	}
	if !locked {
		return errNotLocked
	}
	m.key, m.unlockKey = key, unlockKey
	select {
	case m.unlocked <- struct{}{}:
	default:
	}
	return nil
}

// awaitUnlock waits until someone unlocks this node, or for a while: the file with
// the key may come later.
func (m *member) awaitUnlock(ctx context.Context) error {
	timer := time.NewTimer(5 * time.Second)
	defer timer.Stop()
	select {
	case <-m.unlocked:
	case <-timer.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

func (n *Node) handleUnlock(w http.ResponseWriter, r *http.Request) {
	var request swarm.UnlockRequest
	err := n.decode(w, r, &request)
	if err == nil {
		err = n.unlock(r.Context(), request.UnlockKey)
	}
	if err != nil {
		api.WriteError(w, err)
	}
}

func (n *Node) unlock(ctx context.Context, text string) error {
	m, failure := n.current()
	switch {
	case m == nil:
		return errNotPart
	case !errors.Is(failure, errLocked):
		return errNotLocked
	}
	key, err := pki.ParseUnlockKey(text)
	if err != nil {
		return errWrongKey
	}
	if err := m.unlock(key); err != nil {
		return err
	}
	n.setError(nil)
	return n.awaitReady(ctx, m)
}
