package binding

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/raftstore/state"
)

// Unconditional reports whether every node Fits, which spares the scheduler from
// examining all of them.
func (r *Request) Unconditional() bool {
	for _, n := range r.needs {
		if n.volume != nil || n.claim != nil {
			return false
		}
	}
	return len(r.Anchors) == 0
}

// Fits returns why the task cannot have its volumes on a node, or "".
func (r *Request) Fits(node *state.Node) string {
	if r.Conflict != nil {
		return r.Conflict.Message
	}
	if len(r.Anchors) > 0 && onNode(r.Anchors, node.ID) == nil {
		return fmt.Sprintf("volume %s is on node %s", r.Anchors[0].Name, Hostname(r.view, r.Anchors[0]))
	}
	reserved := map[string]int64{} // by class path
	disks := map[string]int64{}    // by CSI driver
	for _, n := range r.needs {
		n, c := r.at(n, node)
		if c != nil {
			return c.Message
		}
		if n.volume == nil {
			continue
		}
		if err := cmp.Or(r.canHold(n, node, reserved), r.canAttach(n, node, disks)); err != nil {
			return err.Error()
		}
	}
	return ""
}

// at completes a need that uses whichever copy the node has. An implicit mount has no volume on a node without one.
func (r *Request) at(n need, node *state.Node) (need, *Conflict) {
	if n.volume != nil {
		return n, nil
	}
	if p := onNode(Copies(r.view, n.name), node.ID); p != nil {
		return r.use(n, p)
	}
	if n.isImplicit() {
		return n, nil
	}
	n.volume, n.fresh = &state.PersistentVolume{ID: DeriveID(r.task.ID, n.name), Name: n.name, Phase: volumespec.Pending}, true
	return n, nil
}

func (r *Request) canHold(n need, node *state.Node, reserved map[string]int64) error {
	switch {
	case n.isImplicit() && !slices.Contains(node.Capabilities, assignment.CapabilityImplicitVolumes):
		return refusal("shoal version does not support volume %s", n.name)
	case n.fresh && n.claim != nil:
		class, _ := r.view.VolumeClass(n.claim.Spec.Class)
		if class.Driver.Local() {
			reserved[class.Path] += n.claim.Spec.Size
		}
		return CanProvision(r.view, class, node, reserved[class.Path])
	case n.fresh:
		return r.checkNameFree(n, node)
	case !n.volume.Location.Driver.Local():
		class, _ := r.view.VolumeClass(n.volume.Class)
		return canMount(class, node)
	case !n.volume.Location.Traits().Plain:
		return canMount(volumespec.Class{}, node)
	}
	return nil
}

// checkNameFree keeps a new plain volume from becoming a second record of existing data.
func (r *Request) checkNameFree(n need, node *state.Node) error {
	unreported := HasAgent(node) && !r.view.HasReported(node.ID)
	for p := range r.view.VolumesNamed(n.name) {
		switch {
		case p.ID == n.volume.ID || !p.Location.Traits().Plain || !p.Live() && p.Inactive:
		case p.Location.NodeID == node.ID:
			return refusal("previous data of volume %s still present", n.name)
		case unreported && Down(r.view.Node(p.Location.NodeID)) && Hostname(r.view, p) == node.Description.Hostname:
			return refusal("storage not reported yet") // the host may have joined again with its data
		}
	}
	return nil
}

// Bind returns the task's volumes on a node that Fits, and the changes that record them.
func (r *Request) Bind(node *state.Node, now time.Time) (volumes []state.TaskVolume, changes []state.Change) {
	for _, n := range r.needs {
		n, _ = r.at(n, node)
		p := n.volume
		if p == nil {
			continue
		}
		if n.fresh {
			var old *state.PersistentVolume
			if p, old = r.provision(n, node, now); old != nil {
				changes = append(changes, state.Put(old))
			}
			changes = append(changes, TrashStandby(r.view, n.volume, now)...)
		}
		if previous := r.view.VolumeOfSlot(n.name, r.Slot()); previous != nil && previous.ID != p.ID {
			changes = append(changes, state.Put(WithoutSlot(previous, r.Slot())))
		}
		p = r.attach(n, p, node)
		changes = append(changes, state.Put(p))
		volumes = append(volumes, r.taskVolume(n, p))
	}
	return volumes, changes
}

func (r *Request) taskVolume(n need, p *state.PersistentVolume) state.TaskVolume {
	mayOverlap := n.HostPath != "" && len(p.PrivateTo) == 0
	tv := state.TaskVolume{
		Source: n.Source, VolumeID: p.ID, LocationID: p.Location.ID, ReadOnly: n.ReadOnly, Exclusive: n.exclusive(n.claim) && !mayOverlap,
		Leased: r.view.FailoverOf(p) != nil,
	}
	if n.Anonymous {
		tv.Target = n.Target
	}
	isCache := n.OnNodeLoss == volumespec.Empty
	tv.ChecksReplicas = p.ChecksReplicas && n.exclusive(n.claim) && !isCache && !r.oneOff && !converge.IsJob(r.spec)
	return tv
}

// provision gives a volume a new location on a node, and disposes of its previous one.
func (r *Request) provision(n need, node *state.Node, now time.Time) (p, old *state.PersistentVolume) {
	was := n.volume
	p, old = Emptied(was, DeriveID(r.task.ID, n.name, "old"), "replaced by an empty volume (on_node_loss: empty)", Expiry(was, now))
	storage, size := volumespec.Storage{Driver: volumespec.Docker}, int64(0)
	if n.claim != nil {
		class, _ := r.view.VolumeClass(n.claim.Spec.Class)
		storage, size = class.Storage, n.claim.Spec.Size
	}
	p.Location = NewLocation(DeriveID(r.task.ID, n.name, "location"), n.name, node.ID, storage, size)
	p.Location.External, p.Hostname = n.claim == nil && n.HasOptions, node.Description.Hostname
	switch {
	case old == nil:
	case was.Location.Traits().Plain && (was.Phase == volumespec.Pending || was.Location.NodeID == node.ID):
		old = nil // whatever the engine has under that name is used or listed again
	case was.Phase == volumespec.Pending: // its node keeps it if it has data after all
		old = Discard(old.ID, old.Name, old.Location)
	}
	return p, old
}

func (r *Request) attach(n need, p *state.PersistentVolume, node *state.Node) *state.PersistentVolume {
	next := *p
	if n.claim != nil && !p.Claimed {
		next = *Claimed(r.view, p, n.claim, n.replica)
	}
	next.Available, next.IdleSince = false, time.Time{}
	next.Name = n.name // see inherited
	isNewSlot := !slices.Contains(p.Slots, r.Slot())
	next.ChecksReplicas = p.ChecksReplicas || isNewSlot && !converge.IsJob(r.spec) && r.view.HasLevel(ImplicitLevel)
	if !p.Location.Driver.Local() && (n.attaches() || p.Phase == volumespec.Pending) {
		next.Location.NodeID, next.Hostname = node.ID, node.Description.Hostname
	}
	if converge.IsJob(r.spec) && (n.claim != nil || r.usedByService(p)) { // the claim or the service leads it back
		return WithoutSlot(&next, r.Slot())
	}
	next.Ordinal = next.Ordinal || n.ordinal && next.Replica == n.replica
	return WithSlot(&next, r.Slot())
}
