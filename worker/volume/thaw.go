package volume

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/errdefs"
)

const (
	// unpauseTime is how long the engine may take to unpause a container.
	unpauseTime = 10 * time.Second
	// thawAfter is how long the container's clients wait for that, before its cgroup is thawed directly.
	thawAfter = time.Second
	// fullID is the length of a container ID that can match only its own cgroup.
	fullID = 64
)

// unpauseContainer also ends a deadlock of the engine. A pause freezes an exec or a health
// check that is just starting, and the engine waits for that start before it unpauses.
func (a *Agent) unpauseContainer(ctx context.Context, id string) error {
	try := func(limit time.Duration) (responded bool, _ error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := a.engine.Unpause(ctx, id)
		if errdefs.IsNotFound(err) {
			return true, nil
		}
		return ctx.Err() == nil && !errdefs.IsUnavailable(err), err
	}
	_, err := try(thawAfter)
	if err == nil {
		return nil
	}
	f := findFreezer(id)
	if len(id) != fullID || f.path == "" || f.set(f.thawed) != nil {
		_, err = try(unpauseTime)
		return err
	}
	a.cfg.Log.Warn("thawed a container that the engine failed to unpause", "container", id, "error", err)
	if responded, err := try(unpauseTime); err == nil || !responded {
		return err
	}
	// The engine still lists the container as paused, and can unpause only a frozen one.
	if err = f.set(f.frozen); err == nil {
		_, err = try(unpauseTime)
	}
	return errors.Join(err, f.set(f.thawed))
}

// freezer is the control file of a cgroup, and its two values.
type freezer struct{ path, frozen, thawed string }

func (f freezer) set(value string) error { return os.WriteFile(f.path, []byte(value), 0o600) }

// findFreezer prefers cgroup v1, as the engine does on a host with both versions.
func findFreezer(containerID string) (found freezer) {
	for _, v := range []struct {
		root string
		freezer
	}{{"/sys/fs/cgroup/freezer", freezer{"freezer.state", "FROZEN", "THAWED"}}, {"/sys/fs/cgroup", freezer{"cgroup.freeze", "1", "0"}}} {
		_ = filepath.WalkDir(v.root, func(path string, entry fs.DirEntry, err error) error { // cgroups vanish during the walk
			if err == nil && strings.Contains(entry.Name(), containerID) && exists(filepath.Join(path, v.path)) {
				found = freezer{filepath.Join(path, v.path), v.frozen, v.thawed}
				return fs.SkipAll
			}
			return nil
		})
		if found.path != "" {
			break
		}
	}
	return found
}
