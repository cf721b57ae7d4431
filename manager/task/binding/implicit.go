package binding

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/datapath"
	"shoal/core/taskstate"
	"shoal/internal/text/lazyregexp"
	"shoal/raftstore/state"
)

// An implicit volume has no name in a spec: it is an anonymous volume or a host directory. It gets its record
// when a task reports data in it, and until then ties nothing to a node. See PlanStorage.

// maxSlug bounds the part of a name that comes from a path.
const maxSlug = 40

var invalidInSlug = lazyregexp.New(`[^a-zA-Z0-9]+`)

// slugOf has no underscore, which separates the name of a stack, and no dot, which separates a replica.
func slugOf(name string) string {
	slug := invalidInSlug.ReplaceAllString(name, "-")
	return strings.Trim(slug[max(len(slug)-maxSlug, 0):], "-")
}

// DirectoryName returns the name of the volume for a clean host path. Each node can have its own copy.
func DirectoryName(hostPath string) string {
	return strings.TrimPrefix(fmt.Sprintf("%s-%.3x", slugOf(hostPath), sha256.Sum256([]byte(hostPath))), "-")
}

// isImplicit reports whether the mount goes to the engine unchanged while it has no volume.
func (m Mount) isImplicit() bool { return m.HostPath != "" || m.Anonymous }

// Directories returns the bind mounts of a spec that can hold data, whether they do or not.
func Directories(spec *swarm.TaskSpec) (mounts []Mount) {
	if spec.ContainerSpec == nil {
		return nil
	}
	for _, m := range spec.ContainerSpec.Mounts {
		dir := datapath.HostDirectory(m)
		if dir == "" {
			continue
		}
		next := Mount{Source: DirectoryName(dir), HostPath: dir, Target: path.Clean(m.Target), ReadOnly: m.ReadOnly}
		mounts = merge(mounts, next.withLabels(spec.ContainerSpec.Labels))
	}
	return mounts
}

// anonymousMount returns how a spec mounts the anonymous volume p. It reports false if another mount has taken the path.
func anonymousMount(spec *swarm.TaskSpec, p *state.PersistentVolume) (Mount, bool) {
	c := spec.ContainerSpec
	if c == nil || p.Target == "" {
		return Mount{}, false
	}
	out := Mount{Source: p.Name, Target: p.Target, Anonymous: true}.withLabels(c.Labels)
	i := slices.IndexFunc(c.Mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == p.Target })
	if i < 0 {
		return out, true
	}
	own := c.Mounts[i]
	if own.VolumeOptions != nil {
		out = out.withLabels(own.VolumeOptions.Labels)
	}
	return out, own.Type == mount.TypeVolume && own.Source == ""
}

// implicitMounts returns the mounts of a spec for its tracked host directories, and for some anonymous volumes.
func implicitMounts(v *state.View, spec *swarm.ServiceSpec, anonymous []*state.PersistentVolume) (mounts []Mount) {
	for _, p := range anonymous {
		m, isMounted := anonymousMount(&spec.TaskTemplate, p)
		if isMounted && !converge.IsJob(spec) {
			mounts = merge(mounts, m)
		}
	}
	if !isGlobal(spec) {
		mounts = append(mounts, trackedDirectories(v, spec)...)
	}
	if len(mounts) > 0 && failsOver(v, spec) { // its user has chosen to continue on another node
		for i := range mounts {
			mounts[i].OnNodeLoss = volumespec.Empty
		}
	}
	return mounts
}

// trackedDirectories returns one mount for each volume that has the data of a spec's bind mounts.
func trackedDirectories(v *state.View, spec *swarm.ServiceSpec) (mounts []Mount) {
	for _, m := range Directories(&spec.TaskTemplate) {
		dir := TrackedDirectory(v, spec, m.HostPath)
		if dir == "" {
			continue
		}
		m.Source = DirectoryName(dir)
		m.IsPart = dir != m.HostPath
		m.HostPath = dir
		if IsOnEveryNode(v, m.Source) {
			m.OnNodeLoss = volumespec.Empty
		}
		mounts = merge(mounts, m)
	}
	return mounts
}

// IsOnEveryNode reports whether a volume is a host directory that several nodes have, and that no task has changed,
// as with configuration that is mounted without ro. A task can then use any node that has the path.
func IsOnEveryNode(v *state.View, name string) bool {
	copies := Copies(v, name)
	hasOwnData := func(p *state.PersistentVolume) bool { return !p.Unchanged || p.Location.Driver != volumespec.Host }
	return len(copies) > 1 && !slices.ContainsFunc(copies, hasOwnData)
}

func failsOver(v *state.View, spec *swarm.ServiceSpec) bool {
	return slices.ContainsFunc(Mounts(&spec.TaskTemplate), func(m Mount) bool {
		claim := v.VolumeClaim(m.Source)
		return claim != nil && claim.Spec.Failover != nil
	})
}

func isGlobal(spec *swarm.ServiceSpec) bool {
	return spec.Mode.Global != nil || spec.Mode.GlobalJob != nil
}

// DataMounts returns the named volumes of a spec, and the implicit ones that any of its replicas has.
func DataMounts(v *state.View, spec *swarm.ServiceSpec) []Mount {
	anonymous := slices.Collect(v.AnonymousVolumesOfService(spec.Name))
	return append(Mounts(&spec.TaskTemplate), implicitMounts(v, spec, anonymous)...)
}

// slotMounts returns the implicit mounts of one replica.
func slotMounts(v *state.View, spec *swarm.ServiceSpec, s slot) []Mount {
	return implicitMounts(v, spec, slices.Collect(v.AnonymousVolumesOfSlot(s.String())))
}

// HasAnonymous reports whether the service of a task has anonymous volumes, or the one whose data it borrows.
func HasAnonymous(v *state.View, t *state.Task) bool {
	s := v.Service(t.ServiceID)
	if s != nil && s.OneOff.IsRun() {
		s = v.Service(s.OneOff.ServiceID)
	}
	if s == nil {
		return false
	}
	for range v.AnonymousVolumesOfService(s.Spec.Name) {
		return true
	}
	return false
}

// anonymousAt returns the anonymous volume that a slot has at a path, or nil.
func anonymousAt(v *state.View, s slot, target string) *state.PersistentVolume {
	for p := range v.AnonymousVolumesOfSlot(s.String()) {
		if p.Target == target {
			return p
		}
	}
	return nil
}

// lacksVolume reports whether a task that has not started was placed before its slot got an implicit
// volume. Its predecessor may have written for the first time while it stopped, as Redis does.
func lacksVolume(v *state.View, t *state.Task) bool {
	isWaiting := t.Desired == taskstate.Ready && t.Status.State >= taskstate.Assigned
	if !isWaiting {
		return false
	}
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil {
		return false
	}
	own := slotOf(&revision.Spec, t)
	return slices.ContainsFunc(slotMounts(v, &revision.Spec, own), func(m Mount) bool {
		isBound := slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.Source == m.Source })
		return !isBound && !m.startsEmpty(v, nil) && v.VolumeOfSlot(m.Source, own.String()) != nil
	})
}

// inherited returns the anonymous volume that the slot has had at the path of a new named volume, or nil.
// It becomes that volume, so that naming the data does not hide it.
func (r *Request) inherited(m Mount) *state.PersistentVolume {
	if m.isImplicit() || m.HasOptions || r.oneOff || HasVolume(r.view, m.Source) {
		return nil
	}
	return unnamedAt(r.view, r.slot, m.Target)
}

// unnamedAt is anonymousAt, unless a file has named that volume since. It then keeps its Target only for a rollback.
func unnamedAt(v *state.View, s slot, target string) *state.PersistentVolume {
	if p := anonymousAt(v, s, target); p != nil && strings.HasPrefix(p.Name, anonymousName(s, target)) {
		return p
	}
	return nil
}

// anonymousName returns a name such as shop_db-1-var-lib-postgresql-data.
func anonymousName(s slot, target string) string {
	const maxReplica = 8 // of a node's ID
	return fmt.Sprintf("%s-%s-%s", s.service, s.replica[:min(len(s.replica), maxReplica)], slugOf(target))
}

func (r *Request) hasProjectDirectory() bool {
	s := r.view.Service(r.task.ServiceID)
	return s != nil && len(s.ProjectDirectories) > 0 && !isGlobal(r.spec)
}

// projectNode returns the node of another task that mounts a directory of the stack's project, or a part of it,
// together with this one, or "". Those tasks expect the same files, although none of them may have written yet.
func (r *Request) projectNode() string {
	if !r.hasProjectDirectory() {
		return ""
	}
	own := r.view.Service(r.task.ServiceID)
	var enclosing []string // the task's own directories, and those above them
	for s := range r.view.ServicesOfStack(stackOf(&own.Spec)) {
		for _, dir := range s.ProjectDirectories {
			if !isGlobal(&s.Spec) && slices.ContainsFunc(own.ProjectDirectories, func(o string) bool { return datapath.Within(o, dir) }) {
				enclosing = append(enclosing, dir)
			}
		}
	}
	isOwn := func(dir string) bool {
		return slices.ContainsFunc(enclosing, func(outer string) bool { return datapath.Within(dir, outer) })
	}
	for s := range r.view.ServicesOfStack(stackOf(&own.Spec)) {
		if isGlobal(&s.Spec) || !slices.ContainsFunc(s.ProjectDirectories, isOwn) {
			continue
		}
		for t := range r.view.TasksOfService(s.ID) {
			if t.NodeID != "" && t.Desired <= taskstate.Complete && !t.Status.State.Terminal() {
				return t.NodeID
			}
		}
	}
	return ""
}

// UnwrittenVolume names the volume that a database may get when its task stops, or returns "".
// All replicas have the same image, so the first one tells.
func UnwrittenVolume(v *state.View, spec *swarm.ServiceSpec) string {
	s := v.ServiceByName(spec.Name)
	if s == nil || spec.TaskTemplate.ContainerSpec == nil || converge.IsJob(spec) {
		return ""
	}
	defaults := Mount{}.withLabels(spec.TaskTemplate.ContainerSpec.Labels)
	if defaults.Shareable || defaults.OnNodeLoss == volumespec.Empty {
		return ""
	}
	for t := range v.TasksOfSlot(s.ID, 1) {
		if t.Unwritten != "" && !t.Status.State.Terminal() {
			return anonymousName(slot{spec.Name, "1"}, t.Unwritten)
		}
	}
	return ""
}
