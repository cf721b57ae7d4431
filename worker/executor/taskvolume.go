package executor

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/versions"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/worker/executor/taskenv"
	"shoal/worker/executor/taskvolume"
	"shoal/worker/file"
)

// subpathVersion is the first engine API with VolumeOptions.Subpath.
const subpathVersion = "1.45"

// hasVolumes reports whether a task may need Config.TaskVolumes.
func hasVolumes(t assignment.Task) bool {
	return hasTaskVolumes(t) || hasMount(t, func(m mount.Mount) bool { return needsSubpath(t, m) })
}

func hasTaskVolumes(t assignment.Task) bool {
	return t.Spec != nil && t.Spec.Run != nil && (len(t.Spec.Run.Volumes) > 0 || t.Spec.Run.FSGroup != nil) ||
		hasMount(t, func(m mount.Mount) bool { return runspec.Unmounted(m.Target) })
}

func hasMount(t assignment.Task, match func(mount.Mount) bool) bool {
	return t.Spec != nil && t.Spec.Task.ContainerSpec != nil && slices.ContainsFunc(t.Spec.Task.ContainerSpec.Mounts, match)
}

// needsVolumes reports whether the task needs Config.TaskVolumes with this node's engine.
func (o order) needsVolumes() bool {
	return hasTaskVolumes(o.owner) || hasVolumes(o.owner) && versions.LessThan(o.host.apiVersion, subpathVersion)
}

// mountVolumes adds a container's volumes to its mounts. The main container, which is
// prepared first, creates them. It returns all mounts as they are before subpaths become bind mounts.
func (e *Executor) mountVolumes(ctx context.Context, o order, r resolver, env *taskenv.Env, host *container.HostConfig) ([]mount.Mount, error) {
	if !o.needsVolumes() {
		return host.Mounts, nil
	}
	if e.cfg.TaskVolumes == nil {
		return nil, apierr.Precondition("task volumes and subpaths are not available on this node")
	}
	run := hooksOf(o.task)
	if o.role == roleMain {
		spec := taskvolume.Spec{FSGroup: run.FSGroup, Mounts: host.Mounts, Initialized: len(run.InitContainers) > 0 && o.status.State >= taskstate.Starting}
		for _, v := range run.Volumes {
			resolved, err := r.volume(v, host.Mounts)
			if err != nil {
				return nil, fmt.Errorf("volume %s: %w", v.Name, err)
			}
			spec.Volumes = append(spec.Volumes, resolved)
		}
		if err := e.cfg.TaskVolumes.Create(ctx, r.task.ID, spec); err != nil {
			return nil, err
		}
	}
	c := taskvolume.Container{TaskID: r.task.ID, Name: o.name, EngineSubpaths: o.hasEngineSubpaths()}
	for _, m := range run.Mounts {
		if m.ExpandSubpath && m.Subpath != "" {
			var err error
			if m.Subpath, err = env.Subpath(m.Subpath); err != nil {
				return nil, fmt.Errorf("mount %s: %w", m.Target, err)
			}
		}
		c.Mounts = append(c.Mounts, m)
	}
	shared, err := e.cfg.TaskVolumes.Resolve(c)
	if err != nil {
		return nil, err
	}
	mounts := slices.Concat(host.Mounts, shared)
	return mounts, e.cfg.TaskVolumes.Mount(ctx, c, host)
}

func (r resolver) volume(v runspec.Volume, mounts []mount.Mount) (taskvolume.Volume, error) {
	out := taskvolume.Volume{Name: v.Name, Scratch: v.Scratch, Files: map[string]file.File{}}
	if v.Mount != "" {
		target, err := scopeOf(r.task, r.node).Expand(v.Mount)
		i := slices.IndexFunc(mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == path.Clean(target) })
		if err != nil || i < 0 {
			return out, apierr.Invalid("the service has no mount with the target %s", v.Mount)
		}
		out.Mount = &mounts[i]
	}
	for _, f := range cmp.Or(v.Directory, &runspec.Directory{}).Files {
		resolved, _, err := r.file(f)
		if err != nil {
			return out, fmt.Errorf("file %s: %w", f.Path, err)
		}
		resolved.Mode = cmp.Or(f.Mode, 0o644)
		out.Files[path.Clean(f.Path)] = resolved
	}
	return out, nil
}

// setGroup applies FSGroup while competing writers are kept out. It takes no slot and has no
// deadline, because it visits every file.
func (e *Executor) setGroup(ctx context.Context, o order) error {
	if hooksOf(o.owner).FSGroup == nil || e.cfg.TaskVolumes == nil || !o.ownsNetwork() {
		return nil
	}
	release, err := e.admit(ctx, o.owner, o.id)
	if err != nil {
		return err
	}
	defer release()
	return e.cfg.TaskVolumes.SetGroup(ctx, o.taskID)
}

func (e *Executor) bindSubpaths(ctx context.Context, o order) error {
	if o.role == rolePause || !o.needsVolumes() || e.cfg.TaskVolumes == nil {
		return nil
	}
	return e.cfg.TaskVolumes.Bind(ctx, o.taskID, o.name)
}
