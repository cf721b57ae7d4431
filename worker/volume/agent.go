// Package volume manages the volumes of one node. It implements volumerpc.Agent for the
// leader and executor.Volumes for tasks. Its state is in the directories of the volumes,
// so it survives leaving the cluster; docs/contributing/formats.md has the layout.
package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/internal/tick"
	"shoal/worker/engine"
	"shoal/worker/volume/csi"
)

// Config is what an Agent needs.
type Config struct {
	Engine *engine.Engine
	// Host is used instead of Engine, in tests.
	Host Host
	// StateDir holds the pause journal, creation markers and rsync's configuration.
	StateDir string
	// TaskLabel marks the containers that may be removed once they have stopped.
	TaskLabel string
	// Wanted reports whether a task is meant to run on this node. A writer waits for the
	// containers of other tasks to stop. Optional.
	Wanted func(taskID string) bool
	// SaveLog is called before the container of a task is removed. An error postpones the removal. Optional.
	SaveLog func(ctx context.Context, containerID string) error
	// Tasks returns those that are assigned to this node, among which are the CSI drivers. Optional.
	Tasks func() []assignment.Task
	// Dial opens an HTTP/2 connection with mutual TLS to the node with that ID.
	Dial func(ctx context.Context, nodeID, addr string) (net.Conn, error)
	// Parent replaces the default parent directory, <engine data root>/shoal-volumes.
	Parent string
	Log    *slog.Logger
}

// Agent manages the volumes of a node. It is safe for concurrent use.
type Agent struct {
	cfg      Config
	engine   volumeEngine
	locks    locks
	probes   probes
	tickets  tickets
	barriers barriers
	exports  exports
	promises promises
	drivers  *csi.Drivers
	// uncloneable has the IDs of the locations whose snapshots have failed with reflinks.
	uncloneable sync.Map
	stopped     context.Context // ends with Run, and cancels measurements
	stop        context.CancelFunc

	prunable        sync.Map      // the locations of tasks that may not be protected yet, by engine name
	protectFailures sync.Map      // the time of the last one, by engine name
	removed         chan struct{} // holds a token after ContainerRemoved

	mu       sync.Mutex
	dataRoot string
	remote   []string                // the last Inventory.Remote
	samples  map[string]sample       // by location ID
	written  map[string]time.Time    // the last writes that were asked for, by location ID
	known    map[string]cachedVolume // by name

	checkpoints map[string]*checkpoint // of first passes, by the ID of their target
}

var _ volumerpc.Agent = (*Agent)(nil)

// New returns an agent. It does not contact the engine.
func New(cfg Config) *Agent {
	a := &Agent{cfg: cfg, engine: cfg.Engine, samples: map[string]sample{}, known: map[string]cachedVolume{}}
	if cfg.Host != nil {
		a.engine = cfg.Host
	}
	a.written, a.checkpoints = map[string]time.Time{}, map[string]*checkpoint{}
	a.stopped, a.stop = context.WithCancel(context.Background())
	a.drivers = a.newDrivers()
	a.removed = make(chan struct{}, 1)
	return a
}

// Run resumes containers that an interrupted snapshot left paused, protects volumes from prunes,
// and unmounts unused NFS exports and disks, until ctx ends.
func (a *Agent) Run(ctx context.Context) error {
	var expiry sync.WaitGroup
	defer expiry.Wait()
	expiry.Go(func() { a.expireExports(ctx) })
	expiry.Go(func() { a.expireDisks(ctx) })
	if a.cfg.Engine != nil {
		expiry.Go(func() { a.keepProtecting(ctx) })
	}
	defer a.stop()
	for {
		if err := a.recoverPause(ctx); err != nil && ctx.Err() == nil {
			a.cfg.Log.Warn("failed to resume containers after a snapshot", "error", err)
		}
		if err := tick.Wait(ctx, 2*time.Second); err != nil {
			return err
		}
	}
}

// change runs fn with exclusive access to a location and its engine name.
func (a *Agent) change(ctx context.Context, l volumespec.Location, m mode, fn func(place) error) error {
	p, err := a.locate(ctx, l)
	if err != nil {
		return err
	}
	_, release, err := a.locks.acquire(ctx, m, l.ID)
	if err != nil {
		return err
	}
	defer release()
	if p.EngineName != "" {
		_, release, err := a.locks.acquire(ctx, using, "name/"+p.EngineName)
		if err != nil {
			return err
		}
		defer release()
	}
	return p.explainDenied(fn(p))
}

// Create implements volumerpc.Agent.
func (a *Agent) Create(ctx context.Context, l volumespec.Location) error {
	return a.change(ctx, l, changing, func(p place) error { return a.driver(p).create(ctx, p) })
}

// Activate implements volumerpc.Agent. Only the docker driver has identities.
func (a *Agent) Activate(ctx context.Context, l volumespec.Location) (identity string, err error) {
	err = a.change(ctx, l, changing, func(p place) error {
		identity, err = a.activate(ctx, p)
		return err
	})
	return identity, err
}

func (a *Agent) activate(ctx context.Context, p place) (string, error) {
	if p.EngineName == "" {
		return "", apierr.Invalid("location %s: EngineName is required to activate it", p.ID)
	}
	a.takeCheckpoint(p.ID)
	for _, marker := range []string{restoredFile, surplusFile} {
		if err := durable.Remove(p.file(marker)); err != nil {
			return "", err
		}
	}
	return a.driver(p).activate(ctx, p)
}

// SetAside implements volumerpc.Agent.
func (a *Agent) SetAside(ctx context.Context, l volumespec.Location) error {
	return a.change(ctx, l, changing, func(p place) error { return a.driver(p).setAside(ctx, p) })
}

// Delete implements volumerpc.Agent.
func (a *Agent) Delete(ctx context.Context, l volumespec.Location) error {
	return ignoreNotFound(a.change(ctx, l, changing, func(p place) error {
		if err := a.checkDeletable(ctx, p); err != nil {
			return err
		}
		a.takeCheckpoint(p.ID)
		if err := a.driver(p).remove(ctx, p); err != nil {
			return err
		}
		return discard(p.dir)
	}))
}

// checkDeletable refuses live data, whatever the manager believes it to be.
func (a *Agent) checkDeletable(ctx context.Context, p place) error {
	l, active, err := a.driver(p).activeAs(ctx, p, a.findPlain)
	if err != nil || !active || p.Driver == volumespec.Host { // that directory stays
		return err
	}
	p.Location = l
	if s, err := a.sourceOf(ctx, p); errdefs.IsNotFound(err) || err == nil && isEmpty(s.data) {
		return nil
	}
	return apierr.Conflict("location %s holds the live data of volume %s, which is deleted only from the trash", p.ID, l.EngineName)
}

// Resize implements volumerpc.Agent. Only the xfs driver enforces a size.
func (a *Agent) Resize(ctx context.Context, l volumespec.Location) error {
	return a.change(ctx, l, using, func(p place) error {
		if !p.hasImage() {
			return nil
		}
		if err := a.open(ctx, p); err != nil {
			return err
		}
		return growImage(ctx, p)
	})
}

// roots returns the engine's directory of volumes and the default parent.
func (a *Agent) roots(ctx context.Context) (engineVolumes, parent string, err error) {
	a.mu.Lock()
	root := a.dataRoot
	a.mu.Unlock()
	if root == "" {
		if root, err = a.engine.DataRoot(ctx); err != nil {
			return "", "", fmt.Errorf("find the engine's data root: %w", err)
		}
		if _, err := os.Stat(filepath.Join(root, "volumes")); err != nil || !filepath.IsAbs(root) {
			return "", "", errors.Join(apierr.Precondition("shoal cannot access the engine's data root %q; run it as root on the engine's host", root), err)
		}
		a.mu.Lock()
		a.dataRoot = root
		a.mu.Unlock()
	}
	if parent = a.cfg.Parent; parent == "" {
		parent = filepath.Join(root, "shoal-volumes")
	}
	return filepath.Join(root, "volumes"), parent, nil
}
