package volume

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/worker/engine"
)

const (
	protectInterval = 2 * time.Second
	// protectRetry spaces the attempts on a volume that cannot be renamed, such as a mount point.
	protectRetry = 10 * time.Minute
)

// protectedOptions protect a volume from the engine's prune, which skips volumes that have options.
// A quota of 0 is none, and needs no support from the file system.
func protectedOptions() map[string]string { return map[string]string{"size": "0"} }

func isProtected(v engine.Volume) bool {
	return v.Driver == "local" && maps.Equal(v.Options, protectedOptions())
}

// isPrunable reports whether a prune deletes the data of v, which may be nil, once it has no container.
func (v *plainVolume) isPrunable() bool { return v.matches("") && len(v.Options) == 0 }

// createProtected creates the plain volume of a mount as the engine would, unless it exists or has options of its own.
func (a *Agent) createProtected(ctx context.Context, v assignment.Volume, m mount.Mount) error {
	options := cmp.Or(m.VolumeOptions, &mount.VolumeOptions{})
	driver := cmp.Or(options.DriverConfig, &mount.Driver{})
	isConfigured := cmp.Or(driver.Name, "local") != "local" || len(driver.Options) > 0
	mayBeNew := v.Create && v.Location.Traits().Plain
	if !mayBeNew || isConfigured {
		return nil
	}
	if existing, err := a.findVolume(ctx, m.Source); existing != nil || err != nil {
		return err
	}
	_, err := a.createDurably(ctx, engine.Volume{Name: m.Source, Driver: "local", Labels: options.Labels, Options: protectedOptions()})
	return err
}

// protectForTask protects an existing plain volume before a task's container refers to it.
func (a *Agent) protectForTask(ctx context.Context, l volumespec.Location) {
	if l.Traits().Plain {
		a.prunable.Store(l.EngineName, l)
		a.tryToProtect(ctx, l, true)
	}
}

// notePrunable remembers a volume for keepProtecting, if tasks have used it. Only then has it slots, or a directory for its label.
func (s *survey) notePrunable(p place, v *plainVolume) {
	hasHadTasks := len(s.request.Labels[p.ID].Slots) > 0 || isDir(p.dir)
	if hasHadTasks && v.isPrunable() {
		s.agent.prunable.Store(p.EngineName, p.Location)
	}
}

// ContainerRemoved tells the agent that a task's container is gone, which may have been all that protected a volume.
func (a *Agent) ContainerRemoved() {
	select {
	case a.removed <- struct{}{}:
	default:
	}
}

// keepProtecting protects each volume as soon as its tasks have ended, until ctx ends.
func (a *Agent) keepProtecting(ctx context.Context) {
	for {
		if err := a.resumeRecreations(ctx); err != nil {
			a.cfg.Log.Debug("cannot finish the recreation of a volume", "error", err) // its tasks report it
		}
		a.protectIdle(ctx)
		select {
		case <-a.removed:
		case <-time.After(protectInterval):
		case <-ctx.Done():
			return
		}
	}
}

func (a *Agent) protectIdle(ctx context.Context) {
	var unfinished map[string]int
	for _, value := range a.prunable.Range {
		if unfinished == nil { // most nodes have no such volume
			unfinished = a.unfinishedTasks()
		}
		if l, ok := value.(volumespec.Location); ok && unfinished[l.EngineName] == 0 {
			a.tryToProtect(ctx, l, false)
		}
	}
}

// unfinishedTasks counts the tasks that have a container or may create one, by engine volume.
func (a *Agent) unfinishedTasks() map[string]int {
	counts := map[string]int{}
	for _, t := range a.tasks() {
		if t.Status.State.Terminal() {
			continue
		}
		for _, v := range t.Volumes {
			counts[v.Location.EngineName]++
		}
	}
	return counts
}

// tryToProtect neither waits for a volume nor fails, because it must not hold up a task or a transfer.
func (a *Agent) tryToProtect(ctx context.Context, l volumespec.Location, isForTask bool) {
	value, _ := a.protectFailures.Load(l.EngineName)
	if failedAt, ok := value.(time.Time); ok && time.Since(failedAt) < protectRetry {
		return
	}
	release, isFree := a.locks.acquireIfFree(l.ID, "name/"+l.EngineName)
	if !isFree {
		return
	}
	defer release()
	v, err := a.findPlain(ctx, l.EngineName)
	if err != nil {
		return // the engine is down, which the worker reports
	}
	isLinked := v.isPrunable() && (!isDir(v.Mountpoint) || !isDir(filepath.Dir(v.Mountpoint)))
	if !v.isPrunable() || !v.matches(l.Identity) || isLinked {
		a.prunable.Delete(l.EngineName)
		return
	}
	if !a.vacate(ctx, v.Name, isForTask) {
		return
	}
	err = a.recreate(ctx, engine.Volume{Name: v.Name, Driver: v.Driver, Labels: v.Labels, Options: protectedOptions()})
	if err != nil && !errors.Is(err, errVolumeInUse) {
		a.protectFailures.Store(l.EngineName, time.Now())
		a.cfg.Log.Warn("cannot protect a volume from docker volume prune; retrying later", "volume", v.Name, "error", err)
	}
}

// vacate reports whether a locked volume has no container, and no task that is about to create one. The engine would
// create an empty volume for that. Unless a task is waiting, it removes the containers of tasks that have ended.
func (a *Agent) vacate(ctx context.Context, name string, isForTask bool) bool {
	others := a.unfinishedTasks()[name]
	if isForTask {
		others--
	}
	if others > 0 {
		return false
	}
	users, err := a.engine.VolumeUsers(ctx, name)
	isNeeded := func(u engine.VolumeUser) bool { return isForTask || !a.hasEnded(u) }
	if err != nil || slices.ContainsFunc(users, isNeeded) {
		return false
	}
	if a.saveLogs(ctx, users) != nil {
		return false
	}
	for _, u := range users {
		if ignoreNotFound(a.removeContainer(ctx, u.ID, name, a.engine.RemoveStopped)) != nil {
			return false // usually the executor is removing it
		}
	}
	return true
}

// hasEnded reports whether u is of a task whose end the executor has reported.
func (a *Agent) hasEnded(u engine.VolumeUser) bool {
	isReported := func(t assignment.Task) bool { return t.ID == u.Labels[a.cfg.TaskLabel] && t.Status.State.Terminal() }
	return u.State != engine.Running && slices.ContainsFunc(a.tasks(), isReported)
}

// ProtectedDirs returns the directories of the protected volumes, which the engine leaves out of its disk usage.
func (a *Agent) ProtectedDirs(ctx context.Context) (dirs []string, _ error) {
	volumes, _, err := a.engine.Volumes(ctx)
	for _, v := range volumes {
		if isProtected(v) {
			dirs = append(dirs, v.Mountpoint)
		}
	}
	return dirs, err
}
