package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/internal/wakeup"
	"shoal/node/statedir"
)

// Swarm's words: scripts match them.
var (
	errLockedLeave = apierr.Unavailable("Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.")
	errNotLocked   = errdefs.ErrConflict.WithMessage("swarm is not locked")
)

// openDataKey gets the data key, with the unlock key in the daemon's file if it
// takes one. Once a membership has it, it keeps it in memory.
func (m *member) openDataKey() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.key != nil {
		return m.key, nil
	}
	key, locked, err := statedir.LoadDataKey(m.cfg.dir().DataKey(), nil)
	if locked && m.cfg.UnlockKeyFile != "" {
		text, failure := os.ReadFile(m.cfg.UnlockKeyFile)
		if failure != nil {
			return nil, fmt.Errorf("%w (%w)", err, failure)
		}
		unlockKey, failure := pki.ParseUnlockKey(string(text))
		if failure == nil {
			key, _, failure = statedir.LoadDataKey(m.cfg.dir().DataKey(), unlockKey)
		}
		if failure != nil {
			return nil, fmt.Errorf("%w (%s: %w)", statedir.ErrLocked, m.cfg.UnlockKeyFile, failure)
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
	key, locked, err := statedir.LoadDataKey(m.cfg.dir().DataKey(), unlockKey)
	if err != nil {
		return err
	}
	if !locked {
		return errNotLocked
	}
	m.key, m.unlockKey = key, unlockKey
	wakeup.Send(m.unlocked)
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

func (n *Node) handleUnlock(w http.ResponseWriter, r *http.Request) error {
	var request swarm.UnlockRequest
	err := n.decode(w, r, &request)
	if err == nil {
		err = n.unlock(r.Context(), request.UnlockKey)
	}
	return err
}

func (n *Node) unlock(ctx context.Context, text string) error {
	m, failure := n.current()
	switch {
	case m == nil:
		return errNotPart
	case !errors.Is(failure, statedir.ErrLocked):
		return errNotLocked
	}
	key, err := pki.ParseUnlockKey(text)
	if err != nil {
		return statedir.ErrWrongKey
	}
	if err := m.unlock(key); err != nil {
		return err
	}
	n.setError(nil)
	return n.awaitReady(ctx, m)
}
