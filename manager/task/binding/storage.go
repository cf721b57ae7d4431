package binding

import (
	"fmt"
	"path"
	"reflect"
	"slices"
	"time"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/datapath"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

const (
	// ImplicitLevel is the feature level from which implicit volumes are tracked.
	ImplicitLevel = 6
	// maxDataMounts bounds what one report of a node can add to the state.
	maxDataMounts = 64
)

// PlanStorage records where a task has data, and adds the changes to the draft. Commit them with the status
// that reports it, so that no replacement starts in between. A node repeats a report until the task is bound.
func PlanStorage(draft *state.Draft, taskID string, s *taskstate.Storage, now time.Time) (changes []state.Change, _ error) {
	if !acceptsStorage(draft.View(), draft.View().Task(taskID)) {
		return nil, nil
	}
	for _, m := range s.Mounts[:min(len(s.Mounts), maxDataMounts)] {
		v := draft.View()
		t := v.Task(taskID)
		revision := v.Revision(t.ServiceID, t.Revision)
		step := report{view: v, task: t, revision: revision, slot: slotOf(&revision.Spec, t), mount: m, now: now}.plan(s.Database)
		if err := draft.Add(step); err != nil {
			return nil, err
		}
		changes = append(changes, step...)
	}
	notes := noteUntracked(draft.View(), draft.View().Task(taskID), s)
	return append(changes, notes...), draft.Add(notes)
}

// noteUntracked records the mounts that have no volume, but matter to later tasks. These must not create an empty
// directory on a node that lacks the data, nor start before a database has had its chance to write.
func noteUntracked(v *state.View, t *state.Task, s *taskstate.Storage) (changes []state.Change) {
	untracked, nested := sortBinds(v, t, s)
	isNested := func(source string) bool { return slices.Contains(nested, path.Clean(source)) }
	for earlier := range v.TasksOfSlot(t.ServiceID, t.Slot) { // they may be from before the directory was tracked
		if earlier.ID != t.ID && slices.ContainsFunc(earlier.UsedBinds, isNested) {
			next := *earlier
			next.UsedBinds = slices.DeleteFunc(slices.Clone(earlier.UsedBinds), isNested)
			changes = append(changes, state.Put(&next))
		}
	}
	next := *t
	used := slices.DeleteFunc(slices.Concat(t.UsedBinds, untracked), isNested)
	next.UsedBinds = slices.Compact(slices.Sorted(slices.Values(used)))
	next.HasEmptyVolume = s.Unwritten != ""
	if s.Database != "" {
		next.Unwritten = slugOf(s.Unwritten)
	}
	isSame := next.Unwritten == t.Unwritten && next.HasEmptyVolume == t.HasEmptyVolume && slices.Equal(next.UsedBinds, t.UsedBinds)
	if isSame {
		return changes
	}
	return append(changes, state.Put(&next))
}

// sortBinds returns the sources of the bind mounts that have data but no volume, and of those inside the task's volumes.
func sortBinds(v *state.View, t *state.Task, s *taskstate.Storage) (untracked, nested []string) {
	container := v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec
	if container == nil {
		return nil, nil
	}
	for _, bind := range container.Mounts {
		source := datapath.HostData(bind)
		if source == "" {
			continue
		}
		var m taskstate.DataMount
		if i := slices.IndexFunc(s.Mounts, func(m taskstate.DataMount) bool { return m.HostPath == source }); i >= 0 {
			m = s.Mounts[i]
		}
		encloses := func(tv state.TaskVolume) bool {
			dir := v.PersistentVolume(tv.VolumeID).HostPath
			return dir != "" && dir != source && m.LiesIn(dir)
		}
		switch {
		case slices.ContainsFunc(t.Volumes, encloses):
			nested = append(nested, source)
		case m.File || slices.Contains(s.Untracked, source):
			untracked = append(untracked, source)
		}
	}
	return untracked, nested
}

// acceptsStorage is false while the records may be older than what the task reports, or the reverse.
func acceptsStorage(v *state.View, t *state.Task) bool {
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil || !v.HasLevel(ImplicitLevel) || v.Awaits(t.NodeID) {
		return false
	}
	isReplaced := func(tv state.TaskVolume) bool {
		p := v.PersistentVolume(tv.VolumeID)
		return p == nil || !p.Live() || p.Location.ID != tv.LocationID
	}
	return revision.Spec.Labels[stackspec.OneOffLabel] == "" && !slices.ContainsFunc(t.Volumes, isReplaced)
}

// report is one mount in which a task has data.
type report struct {
	view     *state.View
	task     *state.Task
	revision *state.Revision
	slot     slot
	mount    taskstate.DataMount
	now      time.Time
}

func (r report) plan(database string) []state.Change {
	task := *r.task
	task.Volumes = slices.Clone(task.Volumes)
	i := slices.IndexFunc(task.Volumes, func(tv state.TaskVolume) bool { return r.isAt(r.view.PersistentVolume(tv.VolumeID)) })
	var p *state.PersistentVolume
	var changes []state.Change
	switch {
	case i >= 0:
		p = r.view.PersistentVolume(task.Volumes[i].VolumeID)
	case r.mount.HostPath != "":
		p, changes = r.trackDirectory()
	default:
		p, changes = r.trackAnonymous()
	}
	if p == nil {
		return nil
	}
	i = slices.IndexFunc(task.Volumes, func(tv state.TaskVolume) bool { return tv.VolumeID == p.ID })
	if i < 0 {
		i = len(task.Volumes)
		task.Volumes = append(task.Volumes, state.TaskVolume{Source: p.Name, VolumeID: p.ID, LocationID: p.Location.ID, Target: p.Target})
	}
	r.mount.Private = r.mount.Private || task.Volumes[i].Private // it may have several mounts of the volume
	task.Volumes[i].Private = r.mount.Private
	if isNew := r.view.PersistentVolume(p.ID) == nil; isNew && p.HostPath != "" {
		p, changes = r.bindOthers(p, changes)
	}
	if next := r.withWriter(p, database); !reflect.DeepEqual(next, r.view.PersistentVolume(p.ID)) {
		changes = append(changes, state.Put(next))
	}
	if !slices.Equal(task.Volumes, r.task.Volumes) {
		changes = append(changes, state.Put(&task))
	}
	return changes
}

// isAt reports whether the mount leads to the current location of p.
func (r report) isAt(p *state.PersistentVolume) bool {
	if p.Location.Driver == volumespec.Host {
		return p.Location.Path == r.mount.HostPath
	}
	return r.mount.HostPath == "" && p.Location.EngineName == r.mount.Volume
}

// withWriter returns p with what the task's image expects of it. A job may use a database's image only for its tools.
func (r report) withWriter(p *state.PersistentVolume, database string) *state.PersistentVolume {
	service := r.revision.Spec.Name
	i, wasPrivate := slices.BinarySearch(p.PrivateTo, service)
	next := *p
	next.Unchanged = p.Unchanged && r.mount.Unchanged
	switch {
	case converge.IsJob(&r.revision.Spec):
	case r.mount.Private && !wasPrivate:
		next.PrivateTo = slices.Insert(slices.Clone(p.PrivateTo), i, service)
	case !r.mount.Private && wasPrivate:
		next.PrivateTo = slices.Delete(slices.Clone(p.PrivateTo), i, i+1)
	}
	if len(next.PrivateTo) == 0 {
		next.PrivateTo = nil
		next.Database = ""
	} else if database != "" && slices.Contains(next.PrivateTo, service) {
		next.Database = database
	}
	return &next
}

// trackDirectory returns the node's copy of a host directory, with the task's slot.
func (r report) trackDirectory() (p *state.PersistentVolume, others []state.Change) {
	spec := &r.revision.Spec
	isWritten := func(m Mount) bool { return m.HostPath == r.mount.HostPath && !m.ReadOnly }
	if isGlobal(spec) || !slices.ContainsFunc(Directories(&spec.TaskTemplate), isWritten) {
		return nil, nil
	}
	dir := r.directory()
	if dir == "" {
		return nil, nil
	}
	name := DirectoryName(dir)
	for existing := range r.view.VolumesNamed(name) {
		if existing.Live() && existing.Location.NodeID == r.task.NodeID {
			p = existing
		}
	}
	if p == nil {
		p = r.newVolume(name, volumespec.Storage{Driver: volumespec.Host, Path: dir})
		p.Location.External = true
		p.HostPath = dir
		p.Unchanged = true
	}
	key := slotKey(spec, r.slot)
	previous := r.view.VolumeOfSlot(name, key)
	switch {
	case p.Location.Driver != volumespec.Host: // the node has a copy that was moved or restored there
		return nil, nil
	case previous == nil || previous.ID == p.ID:
		return WithSlot(p, key), nil
	case !r.supersedes(previous):
		return nil, nil
	}
	return WithSlot(p, key), []state.Change{state.Put(WithoutSlot(previous, key))}
}

// bindOthers binds the tasks that already read a new host directory or use a part of it, so that they follow its data.
// Writers of the whole directory report for themselves, but a part may be empty.
func (r report) bindOthers(p *state.PersistentVolume, changes []state.Change) (*state.PersistentVolume, []state.Change) {
	for t := range r.view.TasksOfNode(r.task.NodeID) {
		revision := r.view.Revision(t.ServiceID, t.Revision)
		if revision == nil || t.Status.State.Terminal() || isGlobal(&revision.Spec) || revision.Spec.Labels[stackspec.OneOffLabel] != "" {
			continue
		}
		key := slotKey(&revision.Spec, slotOf(&revision.Spec, t))
		mounts := r.mountsOf(p, &revision.Spec)
		writesAll := slices.ContainsFunc(mounts, func(m Mount) bool { return m.HostPath == p.HostPath && !m.ReadOnly })
		if t.ID == r.task.ID || len(mounts) == 0 || writesAll || r.view.VolumeOfSlot(p.Name, key) != nil {
			continue
		}
		writes := slices.ContainsFunc(mounts, func(m Mount) bool { return !m.ReadOnly })
		other := *t
		other.Volumes = append(slices.Clone(t.Volumes), state.TaskVolume{Source: p.Name, VolumeID: p.ID, LocationID: p.Location.ID, ReadOnly: !writes})
		p = WithSlot(p, key)
		changes = append(changes, state.Put(&other))
	}
	return p, changes
}

// trackAnonymous returns the slot's volume at the mount's path, with the reported data. The node moves data
// that gets no record to the trash, when it removes the container.
func (r report) trackAnonymous() (p *state.PersistentVolume, others []state.Change) {
	spec := &r.revision.Spec
	target := r.mount.Target
	_, isMounted := anonymousMount(&spec.TaskTemplate, &state.PersistentVolume{Target: target})
	isValid := volumerpc.IsAnonymous(r.mount.Volume) && path.IsAbs(target) && path.Clean(target) == target
	if !isMounted || !isValid || converge.IsJob(spec) {
		return nil, nil
	}
	p = r.newVolume(r.freeName(), volumespec.Storage{Driver: volumespec.Docker})
	p.Location.ID = volumerpc.AnonymousLocation(r.mount.Volume)
	p.Location.EngineName = r.mount.Volume
	p.Target = target
	p.Slots = []string{r.slot.String()}
	found := r.recordOf(p.Location.ID)
	switch current := anonymousAt(r.view, r.slot, target); {
	case current != nil && current == found:
		return current, nil
	case found != nil && (current != nil || len(found.Slots) > 0 || found.Phase == volumespec.Deleting):
		return nil, nil
	case found != nil: // the node has removed the container, and reported its trash first
		p.ID = found.ID
		p.Inactive = found.Inactive
		return p, nil
	case current == nil:
		return p, nil
	case r.supersedes(current):
		reason := "replaced by the data of a later task, which had started without it"
		next, trashed := Replace(current, p.Location, p.Hostname, p.ID, reason, ReplacedExpiry(r.view, current, r.now))
		next.Inactive = false
		return next, putIfAny(trashed)
	}
	return nil, nil
}

func putIfAny(p *state.PersistentVolume) []state.Change {
	if p == nil {
		return nil
	}
	return []state.Change{state.Put(p)}
}

// supersedes reports whether the task's data takes the place of p: nothing uses p, and no later task of the slot has run.
func (r report) supersedes(p *state.PersistentVolume) bool {
	for t := range r.view.TasksOfVolume(p.ID) {
		isOfSlot := t.ServiceID == r.task.ServiceID && t.Slot == r.task.Slot
		if isOfSlot && !Down(r.view.Node(t.NodeID)) {
			return false
		}
	}
	for t := range r.view.TasksOfSlot(r.task.ServiceID, r.task.Slot) {
		if slotOf(&r.revision.Spec, t) == r.slot && ran(t) && t.CreatedAt.After(r.task.CreatedAt) {
			return false
		}
	}
	return p.Operation == ""
}

func (r report) recordOf(locationID string) *state.PersistentVolume {
	for p := range r.view.VolumesOfNode(r.task.NodeID) {
		if p.Location.ID == locationID {
			return p
		}
	}
	return nil
}

func (r report) newVolume(name string, storage volumespec.Storage) *state.PersistentVolume {
	seed := DeriveID(r.task.ID, r.mount.Target, fmt.Sprint(r.view.Index()))
	p := Discovered(r.view, seed, name, r.task.NodeID)
	p.Location.Storage = storage
	return p
}

// freeName returns a name for an anonymous volume that no live volume has.
func (r report) freeName() string {
	name := anonymousName(r.slot, r.mount.Target)
	if HasVolume(r.view, name) || r.view.VolumeClaim(name) != nil {
		name += "-" + r.mount.Volume[:8]
	}
	return name
}

// ReportsStorage reports whether the data of a node's tasks gets records.
func ReportsStorage(v *state.View, nodeID string) bool {
	n := v.Node(nodeID)
	return v.HasLevel(ImplicitLevel) && n != nil && slices.Contains(n.Capabilities, assignment.CapabilityImplicitVolumes)
}
