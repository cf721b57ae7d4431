package safeguard

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// maxVersions limits how far back a rollback is known to return to a version that has had the data.
const maxVersions = 5

func current(versions []string) string {
	if len(versions) == 0 {
		return ""
	}
	return versions[len(versions)-1]
}

// FirstHistory returns the record for a volume that has none, or nil if no service writes to it.
func FirstHistory(v *state.View, p *state.PersistentVolume, now time.Time) *state.DataHistory {
	if !v.HasLevel(Level) {
		return nil
	}
	versions := map[string][]string{}
	for _, s := range binding.Owners(v, p) {
		if s.OneOff == nil && slices.Contains(binding.WrittenBy(v, &s.Spec), p) {
			versions[s.Spec.Name] = []string{VersionOf(&s.Spec, v.RunOf(s))}
		}
	}
	if len(versions) == 0 {
		return nil
	}
	return &state.DataHistory{Since: now, Versions: versions}
}

// PlanStorage is binding.PlanStorage. If the task is being replaced, it also starts the records of its new volumes, so that
// the replacement waits for a snapshot. Redis, for example, may write for the first time while it stops.
func PlanStorage(draft *state.Draft, taskID string, storage *taskstate.Storage, now time.Time) ([]state.Change, error) {
	changes, err := binding.PlanStorage(draft, taskID, storage, now)
	if err != nil || len(changes) == 0 {
		return changes, err
	}
	v := draft.View()
	t := v.Task(taskID)
	s, r := v.Service(t.ServiceID), v.Revision(t.ServiceID, t.Revision)
	if s == nil || s.Revision == t.Revision {
		return changes, nil
	}
	var records []state.Change
	for _, tv := range t.Volumes {
		p := v.PersistentVolume(tv.VolumeID)
		if p.History != nil || !binding.Writes(t, p) {
			continue
		}
		next := *p
		if next.History = FirstHistory(v, p, r.CreatedAt); next.History != nil {
			next.History.Versions[s.Spec.Name] = []string{VersionOf(&r.Spec, r.Run)}
			records = append(records, state.Put(&next))
		}
	}
	return append(changes, records...), draft.Add(records)
}

// WritersLike returns the names of the services whose last version on p had the images of a spec. They need not exist.
func WritersLike(p *state.PersistentVolume, spec *swarm.ServiceSpec, run *runspec.Spec) (names []string) {
	if p.History == nil {
		return nil
	}
	version := VersionOf(spec, run)
	for name, versions := range p.History.Versions {
		if current(versions) == version {
			names = append(names, name)
		}
	}
	return names
}

// WithHistory returns a copy of p whose record has been edited. edit must not change the maps and pointers in place.
func WithHistory(p *state.PersistentVolume, edit func(*state.DataHistory)) *state.PersistentVolume {
	next := *p
	if p.History != nil {
		next.History = new(*p.History)
		edit(next.History)
	}
	return &next
}

// PlanStatuses records what the new statuses of tasks mean for their volumes. It belongs in the update that
// stores them: a controller could miss a task that has run only briefly.
func PlanStatuses(v *state.View, statuses []state.Change) (changes []state.Change) {
	edited := map[string]*state.PersistentVolume{}
	for _, status := range statuses {
		t, isTask := status.Object().(*state.Task)
		if !isTask || t.Status.State < taskstate.Starting || t.Status.State == taskstate.Rejected {
			continue
		}
		for _, tv := range t.Volumes {
			p := cmp.Or(edited[tv.VolumeID], v.PersistentVolume(tv.VolumeID))
			if p == nil || p.History == nil || !binding.Writes(t, p) {
				continue
			}
			next := WithHistory(p, func(h *state.DataHistory) { noteStatus(v, h, t) })
			if !reflect.DeepEqual(next.History, p.History) {
				edited[p.ID] = next
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(edited)) {
		changes = append(changes, state.Put(edited[id]))
	}
	return changes
}

func noteStatus(v *state.View, h *state.DataHistory, t *state.Task) {
	var c *Change
	if s := v.Service(t.ServiceID); s != nil && t.Status.State != taskstate.Shutdown {
		c = Of(v, s, t.Revision)
	}
	if c != nil && !c.IsJob {
		h.Versions = c.appendVersion(h.Versions)
	}
	if h.Unserved == nil {
		return
	}
	r := v.Revision(t.ServiceID, t.Revision)
	isOtherWriter := r == nil || r.Spec.Name != h.Unserved.Service || VersionOf(&r.Spec, r.Run) != h.Unserved.Version
	// DNS, load balancers and routes include a task only after it has been stored as running.
	hasServed := t.Status.State == taskstate.Running || t.Status.State == taskstate.Complete
	switch {
	case isOtherWriter || hasServed:
		h.Unserved = nil
	case t.Status.State != taskstate.Shutdown:
		h.Unserved = new(*h.Unserved)
		h.Unserved.HasStarted = true
	}
}

// appendVersion forgets the versions that a rollback undoes, so that they count as new again.
func (c *Change) appendVersion(all map[string][]string) map[string][]string {
	versions := all[c.Service]
	if current(versions) == c.version {
		return all
	}
	if i := slices.Index(versions, c.version); i >= 0 {
		versions = versions[:i]
	}
	versions = slices.Concat(versions[max(0, len(versions)-maxVersions+1):], []string{c.version})
	next := map[string][]string{c.Service: versions}
	for name, theirs := range all {
		if name != c.Service && c.view.ServiceByName(name) != nil {
			next[name] = theirs
		}
	}
	return next
}

// Unserved returns the record for a snapshot of p that is about to be finished, or nil if a restore could lose writes.
// Only a database writes nothing of value without a client. Another program may fetch its work, as from a queue.
func (c *Change) Unserved(p *state.PersistentVolume, snapshot string) *state.UnservedVersion {
	isDatabase := p.Database != "" && slices.Contains(p.PrivateTo, c.Service)
	if p.History == nil || !isDatabase || !p.Location.Driver.Local() || hasWriter(c.view, p) || c.isReachableWhileStarting() {
		return nil
	}
	return &state.UnservedVersion{
		Service: c.Service, Version: c.version, Previous: current(p.History.Versions[c.Service]), Snapshot: snapshot, LocationID: p.Location.ID,
	}
}

func hasWriter(v *state.View, p *state.PersistentVolume) bool {
	for t := range v.TasksOfVolume(p.ID) {
		if binding.Writes(t, p) && !isHeldBack(t) {
			return true
		}
	}
	return false
}

// isReachableWhileStarting reports whether clients have an address of the task that does not depend on its health.
func (c *Change) isReachableWhileStarting() bool {
	spec := &c.revision.Spec
	isOnHost := func(p swarm.PortConfig) bool { return p.PublishMode == swarm.PortConfigPublishModeHost }
	isOfEngine := func(n swarm.NetworkAttachmentConfig) bool {
		network := c.view.Network(n.Target)
		return network == nil || network.NodeLocal
	}
	run := c.revision.Run
	hasOwnAddress := run != nil && (run.Identity != "" || len(run.BoundPorts()) > 0 || len(run.StaticAddresses()) > 0)
	hasHostPort := spec.EndpointSpec != nil && slices.ContainsFunc(spec.EndpointSpec.Ports, isOnHost)
	return hasOwnAddress || hasHostPort || slices.ContainsFunc(spec.TaskTemplate.Networks, isOfEngine)
}

// Restorable returns the volumes whose snapshot is restored before t, a task of a rollback, starts. That is all that it
// writes to or none, because they must match each other.
func (c *Change) Restorable(t *state.Task) []*state.PersistentVolume {
	if !c.isRollback || c.IsJob {
		return nil
	}
	volumes := slices.DeleteFunc(c.written(t), func(p *state.PersistentVolume) bool { return isCache(c.view, p) })
	keepsData := func(p *state.PersistentVolume) bool { return !c.undoes(p) }
	if t.Status.State < taskstate.Assigned { // any of them may become its own
		return slices.DeleteFunc(volumes, keepsData)
	}
	if slices.ContainsFunc(volumes, keepsData) {
		return nil
	}
	return volumes
}

func (c *Change) undoes(p *state.PersistentVolume) bool {
	if p.History == nil || p.History.Unserved == nil {
		return false
	}
	u := p.History.Unserved
	// A restored cluster does not know what the version has done since the backup.
	isUpToDate := p.History.ChangedAt.After(c.view.Cluster().RestoredAt)
	return isUpToDate && u.HasStarted && u.Service == c.Service && u.Previous == c.version && u.LocationID == p.Location.ID
}

// LosesNoWrite reports whether the volumes that Restorable has returned have no writer whose start is yet to be reported.
func LosesNoWrite(v *state.View, volumes []*state.PersistentVolume) bool {
	return !slices.ContainsFunc(volumes, func(p *state.PersistentVolume) bool { return hasWriter(v, p) })
}
