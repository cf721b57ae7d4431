package executor

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
)

func bindsOf(t assignment.Task) []runspec.Bind {
	if t.Spec == nil || t.Spec.Run == nil {
		return nil
	}
	return t.Spec.Run.Binds
}

// lacksSource reports whether m is a bind mount of a path that this node does not have.
func lacksSource(m mount.Mount) bool {
	if m.Type != mount.TypeBind {
		return false
	}
	_, err := os.Stat(m.Source)
	return errors.Is(err, fs.ErrNotExist)
}

// createsSource reports whether m is a bind mount that asks for a missing source to be created.
func createsSource(t assignment.Task, m mount.Mount) bool {
	hasOption := m.BindOptions != nil && m.BindOptions.CreateMountpoint
	return hasOption || slices.Contains(bindsOf(t), runspec.Bind{Target: path.Clean(m.Target)})
}

// createSources has the engine create the missing directories that a task asks for.
// Every engine does that for HostConfig.Binds, but only API 1.42 has CreateMountpoint.
func createSources(t assignment.Task, h *container.HostConfig) error {
	var mounts []mount.Mount
	for _, m := range h.Mounts {
		var o mount.BindOptions
		if m.BindOptions != nil {
			o = *m.BindOptions
		}
		switch {
		case !createsSource(t, m) || !lacksSource(m):
		case strings.HasPrefix(m.Source, stackspec.ShippedSource): // placeArchives replaces the mount
		case !o.CreateMountpoint && (slices.Contains(t.UsedBinds, m.Source) || slices.Contains(t.UsedBinds, path.Clean(m.Source))):
			return apierr.Precondition("bind source path does not exist: %s; it is not created because an earlier task had data there: "+
				"copy or create it on this node, or set create_host_path: true", m.Source)
		case isVolumeSource(t, m): // the engine would create it too late, or never
			if err := os.MkdirAll(m.Source, 0o755); err != nil { //nolint:gosec // the engine's mode
				return apierr.Precondition("create the bind source: %v", err)
			}
		case o.NonRecursive || o.ReadOnlyNonRecursive || o.ReadOnlyForceRecursive || strings.Contains(m.Source+m.Target, ":"):
			o.CreateMountpoint, m.BindOptions = true, &o // Binds cannot express these
		default:
			h.Binds = append(h.Binds, bindString(m, o.Propagation))
			continue
		}
		mounts = append(mounts, m)
	}
	h.Mounts = mounts
	return nil
}

// isVolumeSource reports whether m supplies a runspec.Volume, or only could.
func isVolumeSource(t assignment.Task, m mount.Mount) bool {
	return runspec.Unmounted(m.Target) ||
		slices.ContainsFunc(hooksOf(t).Volumes, func(v runspec.Volume) bool { return path.Clean(v.Mount) == path.Clean(m.Target) })
}

func bindString(m mount.Mount, propagation mount.Propagation) string {
	mode := "rw"
	if m.ReadOnly {
		mode = "ro"
	}
	return strings.TrimSuffix(m.Source+":"+m.Target+":"+mode+","+string(propagation), ",")
}

// placeArchives removes the archives from refs that stand in for no missing source, and
// gives the others the targets of the mounts that they replace.
func placeArchives(t assignment.Task, refs []fileRef, mounts []mount.Mount) ([]fileRef, []mount.Mount) {
	refs, mounts = slices.Clone(refs), slices.Clone(mounts)
	for _, b := range bindsOf(t) {
		i := slices.IndexFunc(refs, func(r fileRef) bool { return r.secret && !r.archive && r.target == b.Archive })
		if i < 0 {
			continue
		}
		j := slices.IndexFunc(mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == b.Target && m.ReadOnly && lacksSource(m) })
		if j < 0 {
			refs = slices.Delete(refs, i, i+1)
			continue
		}
		refs[i].target, refs[i].archive = b.Target, true
		mounts = slices.Delete(mounts, j, j+1)
	}
	return refs, mounts
}
