package oneoff

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func isNamedVolume(m mount.Mount) bool {
	return m.Source != "" && (m.Type == mount.TypeVolume || m.Type == mount.TypeCluster)
}

// omitVolume puts an empty directory in the place of a volume, and reports whether spec had mounted it.
// The directory is read-only, so that a command that means to change the data fails.
func omitVolume(spec *api.ServiceSpec, name string) (found bool) {
	c := spec.TaskTemplate.ContainerSpec
	var mounts []mount.Mount
	for _, m := range c.Mounts {
		if !isNamedVolume(m) || m.Source != name {
			mounts = append(mounts, m)
			continue
		}
		found = true
		if !runspec.Unmounted(m.Target) {
			mounts = append(mounts, mount.Mount{Type: mount.TypeTmpfs, Target: m.Target, ReadOnly: true})
		}
		for i, volume := range query.Deref(spec.Run).Volumes {
			if volume.Mount != "" && path.Clean(volume.Mount) == path.Clean(m.Target) {
				spec.Run.Volumes[i] = runspec.Volume{Name: volume.Name, Directory: &runspec.Directory{}}
			}
		}
	}
	c.Mounts = mounts
	return found
}

// omissionWarning names the volumes of the original service that the one-off service s lacks, or is "".
func omissionWarning(v *state.View, s *state.Service) string {
	parent := v.Service(s.OneOff.ServiceID)
	if parent == nil {
		return ""
	}
	own := s.Spec.TaskTemplate.ContainerSpec.Mounts
	var omitted []string
	for _, m := range query.Deref(parent.Spec.TaskTemplate.ContainerSpec).Mounts {
		isMounted := slices.ContainsFunc(own, func(o mount.Mount) bool { return isNamedVolume(o) && o.Target == m.Target })
		if isNamedVolume(m) && !isMounted && !slices.Contains(omitted, m.Source) {
			omitted = append(omitted, m.Source)
		}
	}
	if len(omitted) == 0 {
		return ""
	}
	return fmt.Sprintf(`the command gets an empty, read-only directory in place of volume %s, which another task is using; `+
		`to reach the files, use "shoal exec %s COMMAND"`, strings.Join(omitted, " and "), parent.Spec.Name)
}
