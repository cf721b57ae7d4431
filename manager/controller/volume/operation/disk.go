package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// diskWait is how long one attempt of a step waits for its disks.
const diskWait = 15 * time.Second

// Disks returns the locations that must be mounted on their nodes for the current step of an operation.
func Disks(op *state.VolumeOperation) (disks []volumespec.Location) {
	if op.Done || op.Step == stepStart {
		return nil
	}
	for _, part := range op.Parts {
		l := part.To
		if op.Step == stepSnapshot || op.Step == stepFiles {
			l = part.From
		}
		if l.Traits().Attachable {
			disks = append(disks, l)
		}
	}
	return disks
}

// missingDisk returns why a step cannot use one of its disks, or nil. The error is ErrUnavailable if it may pass.
func missingDisk(v *state.View, op *state.VolumeOperation) error {
	for _, l := range Disks(op) {
		if refusal := v.Disk(l.ID).RefusalOf(l.NodeID); refusal != "" { // waiting would keep the volume's tasks from the other nodes
			return fmt.Errorf("run the command again, which then uses another node: %s", refusal)
		}
		if a, _ := v.Disk(l.ID).AttachmentTo(l.NodeID); a.State != volumespec.Mounted {
			return apierr.Unavailable("%s", cmp.Or(query.DiskError(v, l), "waiting for a disk to be attached to node "+query.HostnameOf(v, l.NodeID)))
		}
	}
	return nil
}

func (c *Controller) awaitDisks(ctx context.Context, op *state.VolumeOperation) (err error) {
	c.await(ctx, time.Now().Add(diskWait), func(v *state.View) bool {
		err = missingDisk(v, op)
		return !errdefs.IsUnavailable(err)
	})
	return err
}

// reachDisk returns the location of a disk without a writer, with a node that has it or can get it.
// That node has the first of the tools, and if possible the others.
func (pl *Planner) reachDisk(p *state.PersistentVolume, tools ...string) (volumespec.Location, error) {
	l := p.Location
	check := func(n *state.Node) error {
		for _, tool := range tools {
			if err := pl.checkAgent(n, tool); err != nil {
				return err
			}
		}
		return binding.CanReach(pl.v, p, n)
	}
	n, err := pl.choose(l.NodeID, need{}, check)
	if err != nil && len(tools) > 1 {
		return pl.reachDisk(p, tools[:len(tools)-1]...)
	}
	if err == nil {
		l.NodeID = n.ID
	}
	return l, err
}

// checkNewDisk refuses a node whose topology would leave the tasks of a volume without a node, or without their other disks.
func (pl *Planner) checkNewDisk(n *state.Node, c newCopy, class volumespec.Class) error {
	if !class.Traits().Attachable {
		return nil
	}
	p := c.volume
	if size := max(pl.sizeOf(p), query.Deref(pl.v.Disk(p.Location.ID)).Capacity); size > 0 && c.bytes > size {
		return fmt.Errorf("the data needs %s and volume %s is limited to %s; resize it first", bytesText(c.bytes), p.Name, bytesText(size))
	}
	if err := binding.CanAttach(pl.v, volumespec.Location{Storage: class.Storage}, pl.claimNamed(p.Name), n, 0); err != nil {
		return err
	}
	topology := pl.v.PluginOn(n.ID, class.Plugin).Node.Topology
	old := query.Deref(pl.v.Disk(p.Location.ID)).Topology
	if !topology.Within(old) && pl.hasNodeFor(p, class.Plugin, old) {
		return fmt.Errorf("it is outside the topology %s of volume %s", old[0], p.Name)
	}
	if !pl.hasNodeFor(p, class.Plugin, []volumespec.Segments{topology}) {
		return fmt.Errorf("no node in its topology can run the services of volume %s", p.Name)
	}
	return nil
}

// restoreNode returns the node on which a backup of p is best restored, or "".
func (pl *Planner) restoreNode(p *state.PersistentVolume) string {
	if !pl.classOf(p).Traits().Attachable {
		return p.Location.NodeID
	}
	n, _ := pl.target("", need{tool: volumerpc.Restic, prefer: p.Location.NodeID, copies: []newCopy{{volume: p}}}) // the restore reports the error
	return query.Deref(n).ID
}

// claimNamed includes the claim that a clone is about to create.
func (pl *Planner) claimNamed(name string) *state.VolumeClaim {
	for _, change := range pl.changes {
		if claim, isClaim := change.Object().(*state.VolumeClaim); isClaim && claim.Spec.Name == name {
			return claim
		}
	}
	return pl.v.VolumeClaim(name)
}

// hasNodeFor reports whether the services of a volume can run in a topology.
func (pl *Planner) hasNodeFor(p *state.PersistentVolume, plugin string, topology []volumespec.Segments) bool {
	services := users(pl.v, p)
	for n := range pl.v.Nodes() {
		driver := pl.v.PluginOn(n.ID, plugin).Node
		isRefused := slices.ContainsFunc(services, func(s *state.Service) bool { return !binding.Admits(s, n) })
		if driver != nil && driver.Topology.Within(topology) && !binding.Away(n) && !isRefused {
			return true
		}
	}
	return false
}

// billingWarning says that a restore leaves two disks.
func billingWarning(v *state.View, op *state.VolumeOperation) string {
	hasDisk := slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool { return v.Disk(part.LocationID) != nil })
	if op.Type != typeRestore || op.Done || !hasDisk {
		return ""
	}
	return `the data is restored to a new disk, and the old one is still billed; see "shoal volume ls --trash"`
}

// mayHaveBeenLive reports whether the cluster was restored since a disk was requested. No node
// can refuse the deletion of a disk, so it goes to the trash instead.
func mayHaveBeenLive(v *state.View, l volumespec.Location) bool {
	d := v.Disk(l.ID)
	return d != nil && d.Epoch != v.Cluster().Era
}

// checkDetach returns why detaching would not fence the node of a volume.
func (pl *Planner) checkDetach(p *state.PersistentVolume) error {
	if a, _ := pl.v.Disk(p.Location.ID).AttachmentTo(p.Location.NodeID); a.Direct || !p.Location.Traits().Attachable {
		return fixableError{"its disk was mounted without being attached, so detaching fences nothing", "give its class the fence run:SERVICE"}
	}
	return control.CheckDetachFence(pl.v, p.Location.Plugin)
}

// fenceByDetaching waits for the controller of disks, which acts on the decision to fence.
func (pl *failoverPlanner) fenceByDetaching(p *state.PersistentVolume) error {
	a, isAttached := pl.v.Disk(p.Location.ID).AttachmentTo(p.Location.NodeID)
	switch {
	case !isAttached && p.Location.Traits().Attachable:
		pl.release(p, volumespec.FenceDetach)
		return nil
	case a.Error == "":
		return pl.checkDetach(p)
	}
	failure := fixableError{cause: "the fence detach has failed, and is tried again: " + a.Error, fix: "deploy the controller of the driver again"}
	if s := pl.v.CSIService(p.Location.Plugin, runspec.CSIController); s != nil {
		failure.fix = "shoal service logs " + s.Spec.Name
	}
	return failure
}
