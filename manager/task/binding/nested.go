package binding

import (
	"path"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/datapath"
	"shoal/raftstore/state"
)

// A bind mount inside a writable directory of the same stack is part of that directory's volume, so that both
// still show the same files after a move or a restore.

// TrackedDirectory returns the host directory whose volume has the data at a clean source of a bind mount, or "".
func TrackedDirectory(v *state.View, spec *swarm.ServiceSpec, source string) string {
	if HasVolume(v, DirectoryName(source)) {
		return source
	}
	isOwn := func(p *state.PersistentVolume) bool { return isOfStack(v, p, spec) }
	for dir := path.Dir(source); path.Dir(dir) != dir; dir = path.Dir(dir) {
		if slices.ContainsFunc(Copies(v, DirectoryName(dir)), isOwn) {
			return dir
		}
	}
	return ""
}

// isOfStack reports whether p has a slot of a service, or of another one in its stack.
func isOfStack(v *state.View, p *state.PersistentVolume, spec *swarm.ServiceSpec) bool {
	return slices.ContainsFunc(p.Slots, func(key string) bool {
		name := parseSlot(key).service
		other := v.ServiceByName(name)
		return name == spec.Name || other != nil && inOneStack(spec, &other.Spec)
	})
}

func inOneStack(a, b *swarm.ServiceSpec) bool { return stackOf(a) != "" && stackOf(a) == stackOf(b) }

// LeadsTo reports whether the mount gives access to p, or to a part of it.
func (m Mount) LeadsTo(p *state.PersistentVolume) bool {
	return m.Source == p.Name || p.HostPath != "" && datapath.Within(m.HostPath, p.HostPath)
}

// directory returns the host directory whose volume gets the reported data, or "" for a file outside any.
// The private files of a database keep their own volume, which is restored alone and restricts no other service.
func (r report) directory() string {
	spec := &r.revision.Spec
	source := r.mount.HostPath
	tracked := TrackedDirectory(r.view, spec, source)
	if tracked == source || tracked != "" && !r.mount.Private && r.mount.LiesIn(tracked) {
		return tracked
	}
	outermost := source
	for _, m := range r.nearbyDirectories() {
		if !m.ReadOnly && r.mount.LiesIn(m.HostPath) && len(m.HostPath) < len(outermost) {
			outermost = m.HostPath
		}
	}
	if outermost == source && r.mount.File {
		return ""
	}
	return outermost
}

// nearbyDirectories returns those of the task and, unless the mount is private, those that its stack may use on the node.
func (r report) nearbyDirectories() []Mount {
	spec := &r.revision.Spec
	mounts := Directories(&spec.TaskTemplate)
	if r.mount.Private || stackOf(spec) == "" {
		return mounts
	}
	for s := range r.view.ServicesOfStack(stackOf(spec)) {
		if !isGlobal(&s.Spec) && s.OneOff == nil && allows(&s.Spec, r.view.Node(r.task.NodeID)) {
			mounts = append(mounts, Directories(&s.Spec.TaskTemplate)...)
		}
	}
	return mounts
}

// mountsOf returns the mounts of a spec whose data is in the new host directory p.
func (r report) mountsOf(p *state.PersistentVolume, spec *swarm.ServiceSpec) []Mount {
	mayUsePart := spec.Name == r.revision.Spec.Name || inOneStack(spec, &r.revision.Spec)
	return slices.DeleteFunc(Directories(&spec.TaskTemplate), func(m Mount) bool {
		hasNearerVolume := len(TrackedDirectory(r.view, spec, m.HostPath)) > len(p.HostPath)
		isPart := mayUsePart && m.LeadsTo(p) && !hasNearerVolume
		return m.HostPath != p.HostPath && !isPart
	})
}
