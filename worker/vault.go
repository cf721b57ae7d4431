package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/backoff"
	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
)

const (
	// format opens the file and says how to read the rest: nonce, then the JSON
	// of a memory sealed with AES-256-GCM. It is never reused for another form.
	format   = "shoal-worker/1\n"
	fileName = "assignments"
	// writePause keeps a burst of statuses from becoming a burst of syncs. What
	// is lost in it, the managers and the engine know.
	writePause = time.Second
)

// vault keeps a memory on disk. Specs hold registry credentials, so nothing is
// written in the clear.
type vault struct {
	dir  string
	keys []byte // the first seals, all open
	// owner is bound to the content: a file of another node does not open.
	owner []byte
}

func openVault(dir string, key []byte, clusterID, nodeID string) (*vault, error) {
	if err := checkKeys(key); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("worker's directory: %w", err)
	}
	if err := os.Chmod(dir, 0o700); err != nil { //nolint:gosec // a directory needs the x
		return nil, fmt.Errorf("worker's directory: %w", err)
	}
	return &vault{dir: dir, keys: slices.Clone(key), owner: []byte(format + clusterID + "/" + nodeID)}, nil
}

func checkKeys(keys []byte) error {
	if len(keys) == 0 || len(keys)%pki.DataKeySize != 0 {
		return fmt.Errorf("worker's key has %d bytes, want %d: %w", len(keys), pki.DataKeySize, errdefs.ErrInvalidArgument)
	}
	return nil
}

// Reseal has what the worker keeps on disk sealed with another key.
func (w *Worker) Reseal(key []byte) error {
	if err := checkKeys(key); err != nil {
		return err
	}
	w.writing.Lock()
	w.vault.keys = slices.Clone(key)
	w.writing.Unlock()
	return w.write()
}

func (v *vault) path() string { return filepath.Join(v.dir, fileName) }

func (v *vault) load() (memory, error) {
	raw, err := os.ReadFile(v.path())
	if err != nil {
		return memory{}, err
	}
	sealed, ok := bytes.CutPrefix(raw, []byte(format))
	if !ok {
		return memory{}, fmt.Errorf("%s is not a file of this worker: %w", v.path(), errdefs.ErrDataLoss)
	}
	text, err := pki.Decrypt(v.keys, sealed, v.owner)
	if err != nil {
		return memory{}, fmt.Errorf("open %s: %w: %w", v.path(), errdefs.ErrDataLoss, err)
	}
	var m memory
	if err := json.Unmarshal(text, &m); err != nil {
		return memory{}, fmt.Errorf("read %s: %w: %w", v.path(), errdefs.ErrDataLoss, err)
	}
	return m, nil
}

// save replaces the file: after a crash there is the old one or the new one.
func (v *vault) save(m memory) error {
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode assignments: %w", err)
	}
	sealed, err := pki.Encrypt(v.keys, text, v.owner)
	if err != nil {
		return fmt.Errorf("encrypt assignments: %w", err)
	}
	if err := durable.Write(v.path(), append([]byte(format), sealed...)); err != nil {
		return fmt.Errorf("save assignments: %w", err)
	}
	return nil
}

// remember writes what the worker holds to disk whenever it has changed, and
// once more at the end. A disk that does not take it stops nothing.
func (w *Worker) remember(ctx context.Context) error {
	defer w.saveIfDirty()
	for {
		select {
		case <-w.held.dirty:
			w.save()
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := backoff.Pause(ctx, writePause); err != nil {
			return err
		}
	}
}

func (w *Worker) saveIfDirty() {
	select {
	case <-w.held.dirty:
		w.save()
	default:
	}
}

func (w *Worker) save() {
	if err := w.write(); err != nil {
		w.log.Error("failed to save assignments", "error", err)
		w.held.markDirty()
	}
}

func (w *Worker) write() error {
	w.writing.Lock() // what was read first must not be written last
	defer w.writing.Unlock()
	m := w.held.memory()
	m.Fabric = w.network.Known()
	m.Orphans = w.network.Orphans()
	m.Configs = w.values.configsOf(m.Tasks)
	return w.vault.save(m)
}
