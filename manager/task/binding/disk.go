package binding

import (
	"cmp"
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// Reachable reports whether the leader can call the volume agent of a node, which may be nil.
func Reachable(n *state.Node) bool {
	return n != nil && n.Status.State == swarm.NodeStateReady && HasAgent(n)
}

// DiskParameters returns those of a disk of a CSI class.
func DiskParameters(class volumespec.Class, mode volumespec.DiskMode, size int64) volumespec.DiskParameters {
	return volumespec.DiskParameters{
		Plugin: class.Plugin, Mode: mode, Size: size, Options: class.Options, Secret: class.Secret, FSType: class.FSType, MountOptions: class.MountOptions,
	}
}

// DiskMode returns the mode for an access mode. Nodes write labels to every disk that shoal has created.
func DiskMode(access volumespec.Access, isRegistered bool) volumespec.DiskMode {
	switch {
	case !access.IsMultiNode():
		return volumespec.DiskExclusive
	case access == volumespec.ReadOnly && isRegistered:
		return volumespec.DiskReadOnly
	}
	return volumespec.DiskShared
}

// CanReach returns why a node cannot mount an existing volume that is not local, or nil.
func CanReach(v *state.View, p *state.PersistentVolume, node *state.Node) error {
	class, _ := v.VolumeClass(p.Class)
	if err := canMount(class, node); err != nil || !p.Location.Traits().Attachable {
		return err
	}
	return CanAttach(v, p.Location, v.ClaimOf(p), node, 0)
}

// DisksFit reports whether a node could have all disks of a task that runs on another.
func DisksFit(v *state.View, t *state.Task, node *state.Node) bool {
	added := map[string]int64{} // by driver
	for _, tv := range t.Volumes {
		p := v.VolumeOfDisk(tv.LocationID)
		if p == nil {
			continue
		}
		class, _ := v.VolumeClass(p.Class)
		if canMount(class, node) != nil || addDisk(v, p.Location, v.ClaimOf(p), node, added) != nil {
			return false
		}
	}
	return true
}

// HasOtherNode reports whether a replacement of a task could have its volumes on another node. It ignores resources.
func HasOtherNode(v *state.View, t *state.Task) bool {
	s := v.Service(t.ServiceID)
	isLocal := func(tv state.TaskVolume) bool {
		p := v.PersistentVolume(tv.VolumeID)
		return p == nil || p.Location.Driver.Local()
	}
	if s == nil || s.Spec.Mode.Global != nil || s.Spec.Mode.GlobalJob != nil || s.OneOff != nil || slices.ContainsFunc(t.Volumes, isLocal) {
		return false
	}
	for n := range v.Nodes() {
		isActive := Reachable(n) && n.Spec.Availability == swarm.NodeAvailabilityActive
		if n.ID != t.NodeID && isActive && Admits(s, n) && DisksFit(v, t, n) {
			return true
		}
	}
	return false
}

// isDeniedDisk reports whether a task must stop because its mount has failed, or because its
// node cannot attach the disk. In that case, the driver must have confirmed the detach.
func isDeniedDisk(d *state.Disk, t *state.Task) bool {
	if a, mayBeAttached := d.AttachmentTo(t.NodeID); mayBeAttached {
		return slices.Contains(a.Evicted, t.ID)
	}
	return d.RefusalOf(t.NodeID) != ""
}

// addDisk checks a disk with CanAttach, and counts it among those that a task adds to the node, by driver.
func addDisk(v *state.View, l volumespec.Location, claim *state.VolumeClaim, node *state.Node, added map[string]int64) error {
	err := CanAttach(v, l, claim, node, added[l.Plugin])
	if _, isAttached := v.Disk(l.ID).AttachmentTo(node.ID); !isAttached {
		added[l.Plugin]++
	}
	return err
}

// CanAttach returns why a node cannot have the disk of a location after some others, or nil.
// The disk need not exist, and its claim may be nil.
func CanAttach(v *state.View, l volumespec.Location, claim *state.VolumeClaim, node *state.Node, others int64) error {
	plugin := v.PluginOn(node.ID, l.Plugin)
	var topology []volumespec.Segments
	if d := v.Disk(l.ID); d != nil {
		topology = d.Topology
	} else if claim != nil && claim.Spec.Topology != nil {
		topology = claim.Spec.Topology.Requisite
	}
	switch refused := v.Disk(l.ID).RefusalOf(node.ID); {
	case refused != "":
		return refusal("%s", refused)
	case plugin.Error != "":
		return refusal("CSI driver %s is not ready: %s", l.Plugin, plugin.Error)
	case plugin.Node == nil:
		return refusal("CSI driver %s is not running", l.Plugin)
	case !plugin.Node.Topology.Within(topology):
		return refusal("outside the topology %s of the volume, in %s", topology[0], cmp.Or(plugin.Node.Topology.String(), "none"))
	case plugin.Node.MaxDisks == 0:
		return nil
	}
	if held := disksOn(v, l.Plugin, node.ID); !held[l.ID] && int64(len(held))+others >= plugin.Node.MaxDisks {
		return refusal("limit of %d disks of CSI driver %s reached", plugin.Node.MaxDisks, l.Plugin)
	}
	return nil
}

// Topologies returns those in which a CSI driver has nodes.
func Topologies(v *state.View, plugin string) (topologies []volumespec.Segments) {
	for storage := range v.AllNodeStorage() {
		node := storage.Plugins[plugin].Node
		if node == nil || len(node.Topology) == 0 {
			continue
		}
		if !slices.ContainsFunc(topologies, func(known volumespec.Segments) bool { return maps.Equal(known, node.Topology) }) {
			topologies = append(topologies, node.Topology)
		}
	}
	return topologies
}

// disksOn returns the IDs of the locations that are attached to a node, or that its tasks wait for.
func disksOn(v *state.View, plugin, nodeID string) map[string]bool {
	held := map[string]bool{}
	for d := range v.DisksOfNode(nodeID) {
		if d.Parameters.Plugin == plugin {
			held[d.LocationID] = true
		}
	}
	for t := range v.TasksOfNode(nodeID) {
		for _, tv := range t.Volumes {
			if p := v.VolumeOfDisk(tv.LocationID); p != nil && p.Location.Plugin == plugin && !t.Status.State.Terminal() {
				held[tv.LocationID] = true
			}
		}
	}
	return held
}

// diskOf returns the location of a need, without an ID if it is new, and whether that is on a disk.
func (r *Request) diskOf(n need) (l volumespec.Location, isDisk bool) {
	switch {
	case n.fresh && n.claim != nil:
		class, _ := r.view.VolumeClass(n.claim.Spec.Class)
		l.Storage = class.Storage
	case !n.fresh && n.volume != nil:
		l = n.volume.Location
	}
	return l, l.Traits().Attachable
}

// Plugins returns the CSI drivers that the task needs.
func (r *Request) Plugins() (plugins []string) {
	for _, n := range r.needs {
		if l, isDisk := r.diskOf(n); isDisk && !slices.Contains(plugins, l.Plugin) {
			plugins = append(plugins, l.Plugin)
		}
	}
	return plugins
}

// canAttach calls addDisk for a need that is on a disk.
func (r *Request) canAttach(n need, node *state.Node, added map[string]int64) error {
	l, isDisk := r.diskOf(n)
	if !isDisk {
		return nil
	}
	return addDisk(r.view, l, n.claim, node, added)
}

// preferredNode returns the node with the fewest volumes in the first preferred topology of a claim that has one, or "".
func (r *Request) preferredNode(claim *state.VolumeClaim) string {
	if claim.Spec.Topology == nil {
		return ""
	}
	class, _ := r.view.VolumeClass(claim.Spec.Class)
	load := func(n *state.Node) int { return len(slices.Collect(r.view.VolumesOfNode(n.ID))) }
	for _, domain := range claim.Spec.Topology.Preferred {
		nodes := slices.DeleteFunc(slices.Collect(r.view.Nodes()), func(n *state.Node) bool {
			plugin := r.view.PluginOn(n.ID, class.Plugin).Node
			return plugin == nil || !plugin.Topology.Within([]volumespec.Segments{domain}) || Away(n) || !r.admitted(n)
		})
		if len(nodes) > 0 {
			return slices.MinFunc(nodes, func(a, b *state.Node) int { return load(a) - load(b) }).ID
		}
	}
	return ""
}

// DetachPoweredOff allows the disk of a volume to be detached from nodes that are known to be off.
func DetachPoweredOff(v *state.View, p *state.PersistentVolume, isOff func(nodeID string) bool) []state.Change {
	d := v.Disk(p.Location.ID)
	if d == nil {
		return nil
	}
	next := d
	for _, a := range d.Attachments {
		if a.MayBeMounted() && isOff(a.NodeID) {
			next = next.WithAttachment(a.Detaching(state.DetachNodeOff))
		}
	}
	if next == d {
		return nil
	}
	return []state.Change{state.Put(next)}
}
