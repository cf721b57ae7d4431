package dispatcher

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// A restored state lacks the tasks that have started since its backup. If their nodes dropped them,
// a service that was updated meanwhile would lose all its tasks at once. So each node reports its
// tasks before it gets its first assignments, and they are added to the state.

const messageNotHeld = "it ended before the cluster was restored"

// adoptionsAtOnce is how many nodes share one update.
const adoptionsAtOnce = 8

func (d *Dispatcher) storeAdoptions(ctx context.Context, opened []Opened) error {
	reports := slices.DeleteFunc(slices.Clone(opened), func(o Opened) bool { return o.Held == nil })
	return controller.Isolate(ctx, reports, func(batch []Opened) (int, error) {
		batch = batch[:min(len(batch), adoptionsAtOnce)]
		return len(batch), d.storeReports(ctx, batch)
	}, func(o Opened, err error) {
		d.cfg.Log.Error("failed to adopt the tasks of a node; they are stopped", "node", o.NodeID, "error", err)
	})
}

func (d *Dispatcher) storeReports(ctx context.Context, reports []Opened) error {
	var kept []*state.Service
	err := d.cfg.Store.Update(ctx, func(v *state.View) (changes []state.Change, err error) {
		changes, kept, err = planAdoptions(v, reports, time.Now().UTC().Round(0))
		return changes, err
	})
	if err != nil {
		return err
	}
	for _, s := range kept {
		d.cfg.Log.Info("a restored service keeps the image that has last written to its volumes",
			"service", s.Spec.Name, "image", s.Spec.TaskTemplate.ContainerSpec.Image)
	}
	return nil
}

// adoption collects the changes to tasks and their services. Each step sees those before it.
type adoption struct {
	draft   *state.Draft
	now     time.Time
	changes []state.Change
	kept    []*state.Service // those that keep later images
}

func planAdoptions(v *state.View, reports []Opened, now time.Time) (_ []state.Change, kept []*state.Service, _ error) {
	a := &adoption{draft: state.NewDraft(v), now: now}
	for _, o := range reports {
		if !awaitsTasks(v, o.NodeID) {
			continue
		}
		for _, w := range o.Held.Writers {
			if err := a.keepImages(o.NodeID, w); err != nil {
				return nil, nil, err
			}
		}
		if err := a.takeReport(o.NodeID, o.Held.Tasks); err != nil {
			return nil, nil, err
		}
	}
	return a.changes, a.kept, nil
}

func awaitsTasks(v *state.View, nodeID string) bool {
	n := v.Node(nodeID)
	return n != nil && n.AwaitsTasks
}

// put takes two copies of an object, because the draft stamps its own.
func (a *adoption) put(stored, drafted state.Object) error {
	a.changes = append(a.changes, state.Put(stored))
	return a.draft.Add([]state.Change{state.Put(drafted)})
}

func (a *adoption) putTask(t state.Task) error { return a.put(&t, new(t)) }

func (a *adoption) takeReport(nodeID string, held []assignment.HeldTask) error {
	isHeld := map[string]bool{}
	for _, h := range held {
		isHeld[h.ID] = true
	}
	v := a.draft.View()
	for _, t := range slices.Collect(v.TasksOfNode(nodeID)) {
		isWanted := assigned(t) && t.Desired < taskstate.Shutdown && !t.Status.State.Terminal()
		if !isWanted || isHeld[t.ID] || !isAdopting(v.Service(t.ServiceID)) {
			continue
		}
		if err := a.giveUp(t); err != nil {
			return err
		}
	}
	for _, h := range held {
		if err := a.adopt(nodeID, h); err != nil {
			return err
		}
	}
	return nil
}

// giveUp ends a task of the backup at once. Until its worker has looked for its container, it would seem to fill its slot.
func (a *adoption) giveUp(t *state.Task) error {
	next := *t
	next.Status.State = taskstate.Shutdown
	next.Status.At = a.now
	next.Status.Message = messageNotHeld
	return a.putTask(next)
}

// isAdopting reports whether a rolling update can replace the tasks of s, which may be nil.
func isAdopting(s *state.Service) bool {
	return s != nil && s.OneOff == nil && !converge.IsJob(&s.Spec)
}

func (a *adoption) adopt(nodeID string, h assignment.HeldTask) error {
	if known := a.draft.View().Task(h.ID); known != nil && known.NodeID == nodeID {
		return a.keepTraffic(known, h)
	}
	t := adoptedTask(a.draft.View(), nodeID, h)
	if t == nil {
		return nil
	}
	for _, network := range t.Networks {
		for _, addr := range network.Addrs {
			if isFree, err := a.freeAddr(t, addr.Addr()); err != nil || !isFree {
				return err
			}
		}
	}
	for _, mounted := range t.Volumes {
		if err := a.moveReservation(mounted.VolumeID, nodeID); err != nil {
			return err
		}
	}
	t.CreatedAt = a.now // as the update will stamp it
	return a.putTask(*t)
}

// moveReservation records that shared storage has followed its task to another node since the backup.
func (a *adoption) moveReservation(volumeID, nodeID string) error {
	v := a.draft.View()
	p := v.PersistentVolume(volumeID)
	if !isElsewhere(p, nodeID) {
		return nil
	}
	next := binding.Released(p)
	next.Location.NodeID = nodeID
	next.Hostname = v.Hostname(nodeID)
	for _, t := range tasksOnReservedNode(v, p) {
		if err := a.giveUp(t); err != nil {
			return err
		}
	}
	return a.put(next, new(*next))
}

func isElsewhere(p *state.PersistentVolume, nodeID string) bool {
	return p.Location.NodeID != "" && p.Location.NodeID != nodeID
}

func tasksOnReservedNode(v *state.View, p *state.PersistentVolume) []*state.Task {
	return slices.DeleteFunc(slices.Collect(v.TasksOfVolume(p.ID)), func(t *state.Task) bool { return t.NodeID != p.Location.NodeID })
}

// mayMoveReservation reports whether a mount shows that p has left its node, which has reported no task on it.
// With failover, the mount could be that of a node that was fenced.
func mayMoveReservation(v *state.View, p *state.PersistentVolume, mounted assignment.Volume) bool {
	hasFailover := mounted.Leased || v.FailoverOf(p) != nil
	if p.Location.Driver.Local() || mounted.ReadOnly || hasFailover {
		return false
	}
	isReported := func(t *state.Task) bool { return isNewer(v, t) || !awaitsTasks(v, t.NodeID) }
	return !slices.ContainsFunc(tasksOnReservedNode(v, p), isReported)
}

// freeAddr reports whether t can keep an address. A task of the backup that has it must have ended since.
func (a *adoption) freeAddr(t *state.Task, addr netip.Addr) (bool, error) {
	v := a.draft.View()
	for _, other := range slices.Collect(v.TasksOfAddr(addr)) {
		if isNewer(v, other) || !awaitsTasks(v, other.NodeID) {
			return false, nil
		}
		if err := a.giveUp(other); err != nil {
			return false, err
		}
	}
	v = a.draft.View()
	owner := v.ServiceOfAddr(addr)
	isStatic := owner != nil && owner.ID == t.ServiceID && len(owner.StaticAddrs) > 0
	return isStatic || !v.AddrUsed(addr), nil
}

// isNewer reports whether t was not in the backup.
func isNewer(v *state.View, t *state.Task) bool { return !t.CreatedAt.Before(v.Cluster().RestoredAt) }

// adoptedTask returns the record for a task that a worker runs, or nil if the task has to stop.
func adoptedTask(v *state.View, nodeID string, h assignment.HeldTask) *state.Task {
	s := v.Service(h.ServiceID)
	isRunning := h.Status.State == taskstate.Running && h.Desired == taskstate.Running
	if !isRunning || v.Task(h.ID) != nil || !isAdopting(s) {
		return nil
	}
	t := &state.Task{
		ID: h.ID, ServiceID: s.ID, Slot: h.Slot, NodeID: nodeID, Desired: taskstate.Running,
		GenericResources: h.GenericResources, UsedBinds: h.UsedBinds, Networks: adoptedNetworks(v, h.Networks),
	}
	hasSet := joinSet(v, s, t, h)
	hasValidSlot := t.Slot >= 0 && (t.Slot == 0) == (s.Spec.Mode.Global != nil)
	if !hasSet || !hasValidSlot || isReplaced(v, t) || !adoptVolumes(v, t, h.Volumes) {
		return nil
	}
	status := clipped(h.Status)
	status.Storage = nil // the node reports it again
	status.At = status.At.UTC().Round(0)
	noteRunning(v, t, status)
	t.Status = status
	return t
}

// isReplaced reports whether the slot of t has got another task since the restore, because its node has come late.
func isReplaced(v *state.View, t *state.Task) bool {
	s := v.Service(t.ServiceID)
	for other := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		isInSlot := t.Slot != 0 || other.NodeID == t.NodeID
		isInSet := s.RoleOf(other) == s.RoleOf(t)
		if isInSlot && isInSet && other.Desired < taskstate.Shutdown && isNewer(v, other) {
			return true
		}
	}
	return false
}

// adoptedNetworks leaves out those that were created after the backup.
func adoptedNetworks(v *state.View, held []assignment.TaskNetwork) (networks []state.TaskNetwork) {
	for _, on := range held {
		if n := v.Network(on.NetworkID); n != nil {
			networks = append(networks, state.TaskNetwork{NetworkID: n.ID, Addrs: on.Addrs, NodeLocal: n.NodeLocal})
		}
	}
	return networks
}

// adoptVolumes binds t to the volumes that the state has. It reports false if one has moved or was replaced
// since the backup, because it is not known yet which copy is the current one.
func adoptVolumes(v *state.View, t *state.Task, held []assignment.Volume) bool {
	for _, mounted := range held {
		if mounted.Label == nil {
			return false
		}
		p := v.PersistentVolume(mounted.Label.VolumeID)
		if p == nil {
			continue
		}
		isHere := !isElsewhere(p, t.NodeID) || mayMoveReservation(v, p, mounted)
		if !p.Live() || p.Location.ID != mounted.Location.ID || !isHere {
			return false
		}
		t.Volumes = append(t.Volumes, state.TaskVolume{
			Source: mounted.Source, VolumeID: p.ID, LocationID: p.Location.ID,
			ReadOnly: mounted.ReadOnly, Exclusive: mounted.Exclusive, Leased: mounted.Leased, Target: mounted.Target,
		})
	}
	return true
}
