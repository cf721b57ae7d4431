package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

// creationMarker is a file that exists while the engine creates a volume. The engine creates the
// directory before it stores the labels, so a crash can leave a volume that looks like a user's.
func (a *Agent) creationMarker(name string) string {
	return filepath.Join(a.cfg.StateDir, fmt.Sprintf("creating-%x", sha256.Sum256([]byte(name))))
}

// createVolume creates an engine volume that has labels.
func (a *Agent) createVolume(ctx context.Context, v engine.Volume) (engine.Volume, error) {
	if err := durable.Write(a.creationMarker(v.Name), nil); err != nil {
		a.cfg.Log.Warn("cannot record the creation of a volume", "volume", v.Name, "error", err) // a full disk must not stop its task
	}
	created, err := a.createDurably(ctx, v)
	if err != nil {
		return created, err
	}
	return created, durable.Remove(a.creationMarker(v.Name))
}

// createDurably creates an engine volume and flushes its options, which the engine does not do.
// An engine fails to start if a power cut has left that file empty.
func (a *Agent) createDurably(ctx context.Context, v engine.Volume) (engine.Volume, error) {
	created, err := a.engine.CreateVolume(ctx, v)
	if err != nil || created.Driver != "local" {
		return created, err
	}
	shell := filepath.Dir(created.Mountpoint)
	if options, err := os.Open(filepath.Join(shell, engineOptionsFile)); err == nil { // a volume without options has none
		defer options.Close()
		if err := options.Sync(); err != nil {
			return created, err
		}
	}
	return created, errors.Join(durable.SyncDir(shell), durable.SyncDir(filepath.Dir(shell)))
}

// removeHalfCreated removes what an interrupted createVolume has left, unless it has data or a container.
func (a *Agent) removeHalfCreated(ctx context.Context, name string) error {
	if !exists(a.creationMarker(name)) {
		return nil
	}
	v, err := a.findVolume(ctx, name)
	if err != nil {
		return err
	}
	if v != nil && v.Driver == "local" && len(v.Labels) == 0 && (!exists(v.Mountpoint) || isEmpty(v.Mountpoint)) {
		if err := a.engine.RemoveVolume(ctx, name); err != nil {
			return apierr.Unavailable("remove the incomplete volume %s: %v", name, err)
		}
	}
	return durable.Remove(a.creationMarker(name))
}
