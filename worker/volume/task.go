package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/internal/text/shellword"
)

// Prepare implements executor.Volumes.
func (a *Agent) Prepare(ctx context.Context, v assignment.Volume, m mount.Mount) (mount.Mount, error) {
	if _, _, err := parseOwner(v.Owner); err != nil {
		return m, fmt.Errorf("volume %s: %w", v.Source, err)
	}
	if err := a.awaitDisk(ctx, v); err != nil {
		return m, rejection(v, err)
	}
	a.protectForTask(ctx, v.Location)
	err := a.change(ctx, v.Location, using, func(p place) error {
		data, err := a.provide(ctx, p, v, m)
		if err != nil || p.Driver == volumespec.Host {
			return err
		}
		m.Source = p.EngineName
		if !p.Traits().Plain {
			m.VolumeOptions = managedOptions(p, m.VolumeOptions)
		}
		if err := a.createProtected(ctx, v, m); err != nil {
			return err
		}
		mayLackSubpath := v.Create || v.CreateSubpath
		if err := noteOwner(p, v, data); err != nil || data == "" || !mayLackSubpath || p.External {
			return err
		}
		return makeSubpath(data, m.VolumeOptions, v.Owner)
	})
	return m, rejection(v, err)
}

// provide creates or checks the data of a locked location, and returns its directory as verify does.
func (a *Agent) provide(ctx context.Context, p place, v assignment.Volume, m mount.Mount) (data string, _ error) {
	if err := a.checkMounted(ctx, p, v, m); err != nil {
		return "", err
	}
	if v.Create {
		if err := a.provision(ctx, p); err != nil {
			return "", err
		}
	}
	if err := a.claimAnonymous(ctx, p, v); err != nil {
		return "", err
	}
	return a.driver(p).verify(ctx, p, v.Create)
}

// checkMounted has the checks for a missing disk that depend on the task.
func (a *Agent) checkMounted(ctx context.Context, p place, v assignment.Volume, m mount.Mount) error {
	if o := m.VolumeOptions; o != nil && o.DriverConfig != nil && p.Traits().Plain {
		return a.checkBound(ctx, o.DriverConfig.Options) // the engine may have no volume yet
	}
	marker := filepath.Join(p.parent, parentMarker)
	if v.Established && !exists(marker) {
		return apierr.Unavailable("%s lacks the other volumes of its class; mount it on this node, or accept it as it is with: touch %s",
			p.parent, shellword.Quote(marker))
	}
	return nil
}

// provision creates and activates a location for its first task.
func (a *Agent) provision(ctx context.Context, p place) error {
	if !p.Traits().Plain {
		if err := a.driver(p).create(ctx, p); err != nil {
			return err
		}
	} else if !p.present() {
		return nil // it is created as its mount describes it
	}
	_, err := a.activate(ctx, p)
	return err
}

// managedOptions describes the engine volume in the mount too. If a prune removes it
// before the container is created, the engine then recreates it instead of an empty one.
func managedOptions(p place, given *mount.VolumeOptions) *mount.VolumeOptions {
	v := p.engineVolume()
	o := &mount.VolumeOptions{Labels: v.Labels, DriverConfig: &mount.Driver{Name: v.Driver, Options: v.Options}}
	if given != nil {
		o.NoCopy, o.Subpath = given.NoCopy, given.Subpath
	}
	return o
}

// makeSubpath creates the subpath of a new volume, or the directory of a nested bind mount. The engine requires it to exist.
func makeSubpath(data string, o *mount.VolumeOptions, owner string) error {
	if o == nil || o.Subpath == "" {
		return nil
	}
	root, err := os.OpenRoot(data)
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err = root.Stat(o.Subpath); errors.Is(err, fs.ErrNotExist) {
		uid, gid, _ := parseOwner(owner) // checked by Prepare
		err = cmp.Or(root.MkdirAll(o.Subpath, 0o755), root.Lchown(o.Subpath, uid, gid))
	}
	if err != nil {
		return apierr.Invalid("subpath %q: %v", o.Subpath, err)
	}
	return nil
}

// noteOwner records the owner of an empty volume for Admit. Setting it now would not
// last: the engine copies the owner from the image when it creates the container.
func noteOwner(p place, v assignment.Volume, data string) error {
	if v.Owner == "" || data == "" && !v.Create || data != "" && !isEmpty(data) {
		return nil
	}
	if err := p.makeDir(); err != nil {
		return err
	}
	return durable.Write(p.file(ownerFile), []byte(v.Owner))
}

func (a *Agent) applyOwner(ctx context.Context, p place, data string) error {
	owner, err := os.ReadFile(p.file(ownerFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	uid, gid, err := parseOwner(string(owner))
	if err != nil {
		return err
	}
	if p.Traits().Opaque {
		if v, err := a.findVolume(ctx, p.EngineName); err != nil {
			return err
		} else if v != nil && isDir(v.Mountpoint) {
			data = v.Mountpoint
		}
	}
	if data == "" {
		a.cfg.Log.Warn("cannot set the owner of a volume whose driver reports no directory", "volume", p.EngineName)
	} else if err := os.Chown(data, uid, gid); err != nil {
		return fmt.Errorf("set the owner: %w", err)
	}
	return durable.Remove(p.file(ownerFile))
}

// parseOwner parses UID[:GID]. A missing part is -1, which chown leaves unchanged.
func parseOwner(owner string) (uid, gid int, err error) {
	ids := []int{-1, -1}
	if owner == "" {
		return -1, -1, nil
	}
	for i, part := range strings.SplitN(owner, ":", 2) {
		n, err := strconv.ParseUint(part, 10, 32)
		if err != nil {
			return 0, 0, apierr.Invalid("owner %q: expected a numeric UID or UID:GID", owner)
		}
		ids[i] = int(n)
	}
	return ids[0], ids[1], nil
}

// Admit implements executor.Volumes. containerName is SERVICE.SLOT.TASK.
// A volume without a location is a host directory that is not tracked.
func (a *Agent) Admit(ctx context.Context, volumes []assignment.Volume, containerName string) (func(), error) {
	var keys []string
	for _, v := range volumes {
		if err := a.awaitDisk(ctx, v); err != nil {
			return nil, rejection(v, err)
		}
		switch {
		case v.HostPath != "":
			keys = append(keys, "writer/"+v.HostPath)
		case v.Sole, v.ChecksReplicas:
			keys = append(keys, "writer/"+v.Location.ID)
		}
		if v.Exclusive && !v.Sole {
			keys = append(keys, "writer/"+slotOf(containerName))
		}
	}
	_, release, err := a.locks.acquire(ctx, using, keys...)
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		if err := a.admitTo(ctx, v, containerName); err != nil {
			release()
			return nil, rejection(v, err)
		}
	}
	return release, nil
}

func (a *Agent) admitTo(ctx context.Context, v assignment.Volume, containerName string) error {
	if isUntracked := v.Location.ID == ""; isUntracked {
		return a.checkReplicas(ctx, v, v.HostPath, containerName)
	}
	return a.change(ctx, v.Location, using, func(p place) error {
		data, err := a.driver(p).verify(ctx, p, v.Create)
		if err != nil {
			return err
		}
		if err := a.checkWriters(ctx, v, p.mountSource(), containerName); err != nil {
			return err
		}
		if err := a.checkReplicas(ctx, v, p.mountSource(), containerName); err != nil {
			return err
		}
		a.addFirstLabel(ctx, p, v.Label)
		return a.applyOwner(ctx, p, data)
	})
}

func slotOf(containerName string) string {
	return containerName[:strings.LastIndexByte(containerName, '.')+1]
}

// rejection words an error for the status of a task. It is never ErrNotFound, which the
// executor takes for a missing container or network.
func rejection(v assignment.Volume, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errUnmounted):
		return apierr.Unavailable("volume %s: %v", v.Source, err)
	case errdefs.IsNotFound(err):
		return apierr.Precondition("volume %s is lost on this node: %v; restore it, or start empty with 'shoal volume rebind --empty'", v.Source, err)
	}
	return fmt.Errorf("volume %s: %w", v.Source, err)
}
