package binding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// Cause classifies a Conflict.
type Cause int

// The causes.
const (
	Busy       Cause = iota + 1 // an operation or another task has the volume for now
	Lost                        // its data is gone
	Ambiguous                   // several copies could be the slot's
	Split                       // the task's volumes are on different nodes
	NoClaim                     // a cluster mount has no claim
	Paused                      // the claim has availability pause or drain
	InUse                       // the access mode allows no further task
	Competing                   // several copies have been the slot's
	Unreported                  // after a restore, a node may have newer data
	Fencing                     // the node that may write to shared storage is being fenced
)

// Conflict is why a task cannot have its volumes.
type Conflict struct {
	Cause   Cause
	Message string
	Claim   string // for Paused
	Volumes []*state.PersistentVolume
}

func conflict(cause Cause, p *state.PersistentVolume, format string, args ...any) *Conflict {
	c := &Conflict{Cause: cause, Message: fmt.Sprintf(format, args...)}
	if p != nil {
		c.Volumes = append(c.Volumes, p)
	}
	return c
}

// Request is what the volumes of a task require of its node.
type Request struct {
	// Conflict keeps the task off all nodes.
	Conflict *Conflict
	// Anchors are the volumes whose nodes the task must choose from. If there are
	// none, any node that Fits will do.
	Anchors []*state.PersistentVolume
	// Prefer is a node with data that the task can do without.
	Prefer string

	view   *state.View
	task   *state.Task
	spec   *swarm.ServiceSpec
	slot   slot
	needs  []need
	oneOff bool // the task runs beside the one of the slot
}

// need is one mount. Without a volume or a claim, it uses the chosen node's copy.
type need struct {
	Mount
	name    string // of the volume
	claim   *state.VolumeClaim
	replica string
	ordinal bool // replica counts from 0
	volume  *state.PersistentVolume
	fresh   bool // the volume gets a new, empty location
	soft    bool // see startsEmpty
	// choices are the copies that an unbound slot may take; none: it may start a new one.
	choices []*state.PersistentVolume
}

// Resolve returns the request of a task, or nil if it has neither tracked volumes nor a directory of its project.
func Resolve(v *state.View, t *state.Task) *Request {
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil {
		return nil
	}
	r := &Request{view: v, task: t, spec: &revision.Spec, slot: slotOf(&revision.Spec, t)}
	r.borrowReplica()
	r.Prefer = r.projectNode()
	mounts := append(trackedMounts(v, &revision.Spec, t), slotMounts(v, r.spec, r.slot)...)
	if len(mounts) == 0 && !r.hasProjectDirectory() {
		return nil
	}
	for _, m := range mounts {
		n, c := r.resolve(m)
		if c == nil || c.Cause == Lost || c.Cause == Busy {
			c = cmp.Or(r.unverified(m, n), c)
		}
		if c != nil {
			r.Conflict = c
			return r
		}
		r.needs = append(r.needs, n)
	}
	r.Conflict = r.anchor()
	return r
}

// borrowReplica makes the request of a one-off task that of the replica whose data it uses.
func (r *Request) borrowReplica() {
	s := r.view.Service(r.task.ServiceID)
	if s == nil || !s.OneOff.IsRun() || r.view.Service(s.OneOff.ServiceID) == nil {
		return
	}
	parent, task, spec := r.view.Service(s.OneOff.ServiceID), *r.task, *r.spec
	task.ServiceID, task.Revision, task.Slot, task.NodeID = parent.ID, parent.Revision, s.OneOff.Slot, cmp.Or(task.NodeID, s.OneOff.NodeID)
	spec.Name, spec.Mode = parent.Spec.Name, parent.Spec.Mode
	r.task, r.spec, r.slot, r.oneOff = &task, &spec, slotOf(&spec, &task), true
}

// Slot returns the SERVICE.SLOT under which the task's volumes are bound.
func (r *Request) Slot() string { return slotKey(r.spec, r.slot) }

func (r *Request) resolve(m Mount) (need, *Conflict) {
	if c := r.awaitOrphan(m); c != nil {
		return need{Mount: m, name: m.Source}, c
	}
	if group, ok := strings.CutPrefix(m.Source, groupPrefix); ok && m.Cluster {
		return r.resolveGroup(m, group)
	}
	if claim := r.view.VolumeClaim(m.Source); claim != nil {
		return r.resolveClaim(m, claim)
	}
	if m.Cluster {
		return need{}, conflict(NoClaim, nil, "cluster volume %s does not exist", m.Source)
	}
	return r.resolvePlain(m)
}

// anchor intersects the nodes that the needs allow.
func (r *Request) anchor() *Conflict {
	for _, n := range r.needs {
		if r.pins(n) {
			if c := r.narrow([]*state.PersistentVolume{n.volume}); c != nil {
				return c
			}
		}
	}
	// Replicas that their own data keeps apart cannot all join one existing copy.
	if len(r.Anchors) > 0 && r.replicas() > 1 {
		return nil
	}
	for _, n := range r.needs {
		if len(n.choices) == 0 {
			continue
		}
		// A task that its own data keeps elsewhere uses the directory of that node, as it has so far.
		if c := r.narrow(n.choices); c != nil && n.HostPath == "" {
			return c
		}
	}
	return nil
}

func (r *Request) narrow(to []*state.PersistentVolume) *Conflict {
	if r.Anchors == nil {
		r.Anchors = to
		return nil
	}
	common := slices.DeleteFunc(slices.Clone(r.Anchors), func(p *state.PersistentVolume) bool { return onNode(to, p.Location.NodeID) == nil })
	if len(common) == 0 {
		a, b := r.Anchors[0], to[0]
		c := conflict(Split, a, "volume %s is on node %s, but volume %s is on node %s", a.Name, Hostname(r.view, a), b.Name, Hostname(r.view, b))
		c.Volumes = append(c.Volumes, b)
		return c
	}
	r.Anchors = common
	return nil
}

// pins reports whether a need ties the task to the node of its volume.
func (r *Request) pins(n need) bool {
	return n.volume != nil && !n.fresh && n.volume.Location.NodeID != "" && (n.volume.Location.Driver.Local() || n.attaches())
}

// attaches reports whether the task reserves shared storage for its node.
func (n need) attaches() bool {
	switch n.access() {
	case volumespec.Many, volumespec.ReadOnly:
		return false
	case volumespec.OneWriter:
		return !n.ReadOnly
	default:
		return true
	}
}

func (n need) access() volumespec.Access {
	if n.claim == nil {
		return volumespec.SingleNode
	}
	return n.claim.Spec.Access
}

// use makes p the volume of a need.
func (r *Request) use(n need, p *state.PersistentVolume) (need, *Conflict) {
	n.volume = p
	if c := competing(r.view, p); c != nil {
		return n, c
	}
	gone := p.Phase == volumespec.Lost || p.Location.Driver.Local() && Away(r.view.Node(p.Location.NodeID))
	mayEmpty := n.soft && !n.IsPart
	if p.Operation == "" && !p.Held && (p.Location.ID == "" && !gone || mayEmpty && gone || neverCreated(r.view, p)) {
		n.fresh = true
		return n, nil
	}
	return n, r.blocked(n, p)
}

// eligible reports whether the service's constraints allow a node.
func (r *Request) eligible(n *state.Node) bool {
	return (r.task.NodeID == "" || r.task.NodeID == n.ID) && allows(r.spec, n)
}

func (r *Request) replicas() int {
	if s := r.view.Service(r.task.ServiceID); s != nil {
		return replicas(&s.Spec)
	}
	return 1
}

func onNode(volumes []*state.PersistentVolume, nodeID string) *state.PersistentVolume {
	for _, p := range volumes {
		if p.Location.NodeID == nodeID {
			return p
		}
	}
	return nil
}

// Hostname names the node of a volume, also after the node was removed.
func Hostname(v *state.View, p *state.PersistentVolume) string {
	if n := v.Node(p.Location.NodeID); n != nil && n.Description.Hostname != "" {
		return n.Description.Hostname
	}
	if p.Hostname != "" && p.Location.NodeID != "" {
		return p.Hostname
	}
	return p.Location.NodeID
}

func ambiguous(v *state.View, name string, copies []*state.PersistentVolume) *Conflict {
	var nodes []string
	for _, p := range copies {
		nodes = append(nodes, Hostname(v, p))
	}
	slices.Sort(nodes)
	if len(nodes) > 5 {
		nodes = append(nodes[:5], "others")
	}
	return &Conflict{Cause: Ambiguous, Volumes: copies, Message: "volume " + name + " has copies on nodes " + strings.Join(nodes, ", ")}
}

// HasVolumes reports whether the task mounts any tracked volume.
func (r *Request) HasVolumes() bool { return len(r.needs) > 0 }
