package worker

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/internal/docker/imagearchive"
	"shoal/worker/engine"
	"shoal/worker/executor"
	"shoal/worker/images"
	"shoal/worker/volume"
)

// taskOOMScore makes the kernel count a task's processes as if they used half of the host's memory more than they do.
// Unlike lowering the scores of the daemon and the engine, it needs no privilege.
const taskOOMScore = 500

// taskEngine is the executor's view of a real engine. It adds the node's defaults to new containers, so that
// they are in no spec and replace no task, and it records images for garbage collection.
type taskEngine struct {
	trashingEngine
	images    *images.Collector
	probeName string
	log       *slog.Logger

	probing sync.Mutex
	logs    atomic.Pointer[container.LogConfig] // the engine's default; nil: unknown
}

// newTaskEngine returns the engine for the executor, and sets w.images if that is a real one.
func (w *Worker) newTaskEngine() Engine {
	docker, ok := w.engine.(*engine.Engine)
	if !ok && w.volumes != nil {
		return simulatedEngine{Engine: w.engine, volumes: w.volumes}
	} else if !ok {
		return w.engine
	}
	w.images = images.New(images.Config{
		Engine: docker, File: filepath.Join(w.cfg.Dir, "images.json"), Unused: w.cfg.UnusedImages, Log: w.log,
		Spare: w.spareImageSpace, Vacate: w.vacateImage, Expiry: w.imageExpiry(),
	})
	w.builder = w.newBuilder(docker)
	w.exports = images.NewExportCache(func(ctx context.Context, id string) (*imagearchive.Archive, error) {
		return spoolImage(ctx, docker, id)
	})
	trashing := trashingEngine{Engine: docker, volumes: w.volumes}
	return &taskEngine{trashingEngine: trashing, images: w.images, probeName: "shoal-log-probe-" + w.cfg.NodeID, log: w.log}
}

// trashingEngine saves the data in the anonymous volumes of the containers that it removes.
type trashingEngine struct {
	*engine.Engine
	volumes *volume.Agent // optional
}

// Remove implements executor.Engine.
func (e trashingEngine) Remove(ctx context.Context, id string) error {
	if e.volumes == nil {
		return e.Engine.Remove(ctx, id)
	}
	return e.volumes.RemoveContainer(ctx, id)
}

// simulatedEngine is trashingEngine for a volume.Host.
type simulatedEngine struct {
	Engine
	volumes *volume.Agent
}

// Remove implements executor.Engine.
func (e simulatedEngine) Remove(ctx context.Context, id string) error {
	return e.volumes.RemoveContainer(ctx, id)
}

// imageVolumes returns nil unless the volume agent has a real engine.
func (w *Worker) imageVolumes() executor.ImageVolumes {
	if w.cfg.Engine != nil {
		return nil
	}
	return w.volumes
}

// Image implements executor.Engine.
func (e *taskEngine) Image(ctx context.Context, ref string) (engine.Image, error) {
	return e.images.Use(ctx, ref)
}

// Pull implements executor.Engine.
func (e *taskEngine) Pull(ctx context.Context, ref, auth, platform string, answered func()) error {
	return e.images.Pull(ctx, ref, func() error { return e.Engine.Pull(ctx, ref, auth, platform, answered) })
}

// ProvideSelfImage records the image, so that it expires after an upgrade has replaced it.
func (e *taskEngine) ProvideSelfImage(ctx context.Context) error {
	return e.images.Pull(ctx, runspec.SelfImageName, func() error { return e.Engine.ProvideSelfImage(ctx) })
}

// LoadAs is Engine.LoadAs.
func (e *taskEngine) LoadAs(ctx context.Context, id string, archive io.Reader) error {
	return e.images.Copy(ctx, id, func() error { return e.Engine.LoadAs(ctx, id, archive) })
}

// Tag implements executor.Engine.
func (e *taskEngine) Tag(ctx context.Context, id, ref string) error {
	e.images.Tagged(id, ref)
	return e.Engine.Tag(ctx, id, ref)
}

// Watch implements executor.Engine. It ends when the engine restarts, which may change the log settings.
func (e *taskEngine) Watch(ctx context.Context, label, value string, notify func(engine.Event)) error {
	defer e.logs.Store(nil)
	var probing sync.WaitGroup
	defer probing.Wait()
	return e.Engine.Watch(ctx, label, value, func(event engine.Event) {
		if event.Resync {
			probing.Go(func() { e.probeInAdvance(ctx) })
		}
		notify(event)
	})
}

// probeInAdvance reads the log settings with an empty image, so that the first task need not wait for that.
func (e *taskEngine) probeInAdvance(ctx context.Context) {
	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout) // a stopping daemon must leave nothing behind
	defer cancel()
	image := e.probeName
	_ = e.RemoveImage(ctx, image) // a daemon that was killed may have left it
	err := e.ImportEmptyImage(ctx, image)
	if err == nil {
		_, err = e.logDefaults(ctx, image)
		err = errors.Join(err, e.RemoveImage(ctx, image))
	}
	if err != nil {
		e.log.Debug("cannot read the engine's log settings in advance", "error", err)
	}
}

// Create implements executor.Engine.
func (e *taskEngine) Create(ctx context.Context, s engine.Spec) (string, error) {
	if s.Config.Image == engine.PauseImage { // it logs nothing, and killing it frees no memory
		return e.Engine.Create(ctx, s)
	}
	host := *s.HostConfig
	s.HostConfig = &host
	host.OomScoreAdj = cmp.Or(host.OomScoreAdj, taskOOMScore)
	defaults, err := e.logDefaults(ctx, s.Config.Image)
	switch {
	case err == nil:
		host.LogConfig = withRotation(host.LogConfig, defaults)
	case errdefs.IsUnavailable(err) || ctx.Err() != nil:
		return "", err
	default:
		e.log.Warn("cannot read the engine's log settings; not adding log rotation", "container", s.Name, "error", err)
	}
	return e.Engine.Create(ctx, s)
}

// Remove implements executor.Engine.
func (e *taskEngine) Remove(ctx context.Context, id string) error {
	if e.volumes != nil {
		defer e.volumes.ContainerRemoved()
	}
	return e.trashingEngine.Remove(ctx, id)
}

func (e *taskEngine) logDefaults(ctx context.Context, imageRef string) (container.LogConfig, error) {
	e.probing.Lock()
	defer e.probing.Unlock()
	if known := e.logs.Load(); known != nil {
		return *known, nil
	}
	found, err := e.DefaultLogConfig(ctx, e.probeName, imageRef)
	if err == nil {
		e.logs.Store(&found)
	}
	return found, err
}

// withRotation limits a json-file log for which neither the service nor the engine sets a limit.
func withRotation(own, defaults container.LogConfig) container.LogConfig {
	limited := func(c container.LogConfig) bool { return c.Config["max-size"] != "" || c.Config["max-file"] != "" }
	driver := cmp.Or(own.Type, defaults.Type)
	if driver != "json-file" || limited(own) || driver == defaults.Type && limited(defaults) {
		return own
	}
	options := map[string]string{"max-size": "20m", "max-file": "3"}
	maps.Copy(options, own.Config)
	return container.LogConfig{Type: driver, Config: options}
}
