package deploy

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// placeProjectPaths gives the bind mounts of relative paths the host directories that belong to the stack.
func (p *StackPlan) placeProjectPaths(v *state.View, paths []stackspec.ProjectPath) error {
	for _, written := range paths {
		if !filepath.IsLocal(written.Relative) || !strings.HasSuffix(written.Source, "/"+written.Relative) {
			return apierr.At("ProjectPaths", apierr.Invalid("invalid project path %q: Relative must be the end of Source", written.Source))
		}
		if !slices.ContainsFunc(p.spec.Services, func(s stackspec.Service) bool { return bindAt(s, written.Source) != nil }) {
			continue
		}
		dir, err := p.directoryOf(v, written)
		if err != nil {
			return err
		}
		p.projectDirectories = append(p.projectDirectories, dir)
		if dir != written.Source {
			p.replaceSource(written.Source, dir)
		}
	}
	return nil
}

func (p *StackPlan) directoryOf(v *state.View, written stackspec.ProjectPath) (string, error) {
	if c := v.Clone(p.stack); c != nil { // it has a volume in place of the directory
		i := slices.IndexFunc(c.ProjectDirectories, func(dir string) bool { return strings.HasSuffix(dir, "/"+written.Relative) })
		if i >= 0 && !slices.Contains(c.ProjectDirectories, written.Source) {
			return c.ProjectDirectories[i], nil
		}
		return written.Source, nil
	}
	separate := path.Join(strings.TrimSuffix(written.Source, written.Relative), ".shoal", p.stack, written.Relative)
	earlier := p.earlierDirectory(v, written)
	// Files on the node itself are what its user has put there for this deploy, as in a directory for each release.
	isNewContent := written.HasFiles && written.OnNode && earlier != written.Source && earlier != separate && !holdsDatabase(v, earlier)
	if earlier != "" && !isNewContent {
		return earlier, nil
	}
	other := p.otherWriter(v, written.Source)
	switch {
	case !written.HasFiles && (other != nil || p.hasOthersData(v, written.Source)):
		return separate, nil
	case other != nil && !p.sharesDirectory(written.Source):
		return "", apierr.Conflict("./%s has the files of service %s: deploy stack %s from another directory, or write the path as %s to share it",
			written.Relative, other.Spec.Name, p.stack, written.Source)
	}
	return written.Source, nil
}

// earlierDirectory returns the directory that the stack's services have had for a relative path, or "".
// One that has vanished does not count: its user has moved the project.
func (p *StackPlan) earlierDirectory(v *state.View, written stackspec.ProjectPath) string {
	isLost := func(volume *state.PersistentVolume) bool { return volume.Phase == volumespec.Lost }
	isCandidate := func(dir string) bool {
		isVanished := dir != written.Source && slices.ContainsFunc(binding.Copies(v, binding.DirectoryName(dir)), isLost)
		isOtherPath := dir != written.Source && slices.ContainsFunc(p.spec.Services, func(s stackspec.Service) bool { return bindAt(s, dir) != nil })
		return strings.HasSuffix(dir, "/"+written.Relative) && !isVanished && !isOtherPath
	}
	for _, wanted := range p.spec.Services {
		own := bindAt(wanted, written.Source)
		old := v.ServiceByName(wanted.Name)
		if own == nil || old == nil {
			continue
		}
		for _, was := range binding.Directories(&old.Spec.TaskTemplate) {
			if was.Target == path.Clean(own.Target) && isCandidate(was.HostPath) {
				return was.HostPath
			}
		}
	}
	for s := range v.ServicesOfStack(p.stack) {
		if i := slices.IndexFunc(s.ProjectDirectories, isCandidate); i >= 0 {
			return s.ProjectDirectories[i]
		}
	}
	for volume := range v.PersistentVolumes("") {
		if volume.Live() && volume.HostPath != "" && slices.ContainsFunc(volume.Slots, p.isOwnSlot) && isCandidate(volume.HostPath) {
			return volume.HostPath
		}
	}
	return ""
}

// isOwnSlot reports whether SERVICE.SLOT belongs to a service of the spec.
func (p *StackPlan) isOwnSlot(slot string) bool {
	name := strings.TrimSuffix(slot, path.Ext(slot))
	return slices.ContainsFunc(p.spec.Services, func(s stackspec.Service) bool { return s.Name == name })
}

func holdsDatabase(v *state.View, dir string) bool {
	return slices.ContainsFunc(binding.Copies(v, binding.DirectoryName(dir)), func(p *state.PersistentVolume) bool { return p.Database != "" })
}

// otherWriter returns a service of another stack that writes to a directory, or nil.
func (p *StackPlan) otherWriter(v *state.View, dir string) *state.Service {
	isWritten := func(m binding.Mount) bool { return m.HostPath == dir && !m.ReadOnly }
	for s := range v.Services() {
		stack := s.Spec.Labels[stackspec.Label]
		if stack != "" && stack != p.stack && slices.ContainsFunc(binding.Directories(&s.Spec.TaskTemplate), isWritten) {
			return s
		}
	}
	return nil
}

// hasOthersData reports whether a directory has the data of services that are not in the spec, and may have been removed.
func (p *StackPlan) hasOthersData(v *state.View, dir string) bool {
	return slices.ContainsFunc(binding.Copies(v, binding.DirectoryName(dir)), func(volume *state.PersistentVolume) bool {
		return len(volume.Slots) > 0 && !slices.ContainsFunc(volume.Slots, func(slot string) bool { return strings.HasPrefix(slot, p.stack+"_") })
	})
}

// sharesDirectory reports whether all services that write to a directory declare it as shareable.
func (p *StackPlan) sharesDirectory(dir string) bool {
	return !slices.ContainsFunc(p.spec.Services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(binding.Directories(&s.TaskTemplate), func(m binding.Mount) bool { return m.HostPath == dir && !m.ReadOnly && !m.Shareable })
	})
}

// bindAt returns a bind mount of a service with that source, or nil.
func bindAt(s stackspec.Service, source string) *mount.Mount {
	for _, m := range query.Deref(s.TaskTemplate.ContainerSpec).Mounts {
		if m.Type == mount.TypeBind && path.Clean(m.Source) == source {
			return &m
		}
	}
	return nil
}

// replaceSource changes a copy of the spec, which belongs to the request.
func (p *StackPlan) replaceSource(from, to string) {
	p.spec.Services = slices.Clone(p.spec.Services)
	for i, s := range p.spec.Services {
		if bindAt(s, from) == nil {
			continue
		}
		container := *s.TaskTemplate.ContainerSpec
		container.Mounts = slices.Clone(container.Mounts)
		for j, m := range container.Mounts {
			if m.Type == mount.TypeBind && path.Clean(m.Source) == from {
				container.Mounts[j].Source = to
			}
		}
		p.spec.Services[i].TaskTemplate.ContainerSpec = &container
	}
}

// noteProjectDirectories records which directories of a service belong to the stack. Only its files can tell.
func (p *StackPlan) noteProjectDirectories(s *state.Service) {
	known := slices.Concat(s.ProjectDirectories, p.projectDirectories)
	s.ProjectDirectories = nil
	for _, m := range binding.Directories(&s.Spec.TaskTemplate) {
		if slices.Contains(known, m.HostPath) && p.base.HasLevel(binding.ImplicitLevel) {
			s.ProjectDirectories = append(s.ProjectDirectories, m.HostPath)
		}
	}
}

// withCreatedDirectories returns run with the binds of old, if it lacks only those that create directories of the project.
// A client on the node omits them once a task has written there, which is no reason to restart that task.
func (p *StackPlan) withCreatedDirectories(run *runspec.Spec, old *state.Service) *runspec.Spec {
	isOmitted := func(b runspec.Bind) bool {
		isOfProject := func(m binding.Mount) bool {
			return m.Target == b.Target && slices.Contains(p.projectDirectories, m.HostPath)
		}
		isWanted := slices.Contains(query.Deref(run).Binds, b)
		return b.Archive == "" && !isWanted && slices.ContainsFunc(binding.Directories(&old.Spec.TaskTemplate), isOfProject)
	}
	had := query.Deref(p.base.RunOf(old)).Binds
	rest := slices.DeleteFunc(slices.Clone(had), isOmitted)
	if len(rest) == len(had) || !slices.Equal(rest, query.Deref(run).Binds) {
		return run
	}
	next := query.Deref(run)
	next.Binds = had
	return &next
}
