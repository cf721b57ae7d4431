package operation

import (
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// Planner plans one request against one view. Its methods return the operations that the
// client should follow, and Changes what to commit if they succeeded.
type Planner struct {
	v    *state.View
	seed string
	now  time.Time
	used func(volumeID string) (int64, bool)

	ids     int
	planned []*state.VolumeOperation
	changes []state.Change
}

// Changes returns the changes planned so far.
func (pl *Planner) Changes() []state.Change { return pl.changes }

func (pl *Planner) newID() string {
	pl.ids++
	return binding.DeriveID(pl.seed, strconv.Itoa(pl.ids))
}

func (pl *Planner) put(o state.Object) { pl.changes = append(pl.changes, state.Put(o)) }

// start stores an operation and marks its volumes. volumes has at least those that are not in the view yet.
func (pl *Planner) start(op *state.VolumeOperation, volumes ...*state.PersistentVolume) *state.VolumeOperation {
	op.ID, op.Step, op.CreatedAt = pl.newID(), steps(op)[0], pl.now
	pl.planned = append(pl.planned, op)
	pl.put(op)
	if op.Background || op.Done || op.Type == typeVerify {
		return op
	}
	for _, part := range op.Parts {
		current := pl.v.PersistentVolume(part.VolumeID)
		if current == nil {
			current = volumes[slices.IndexFunc(volumes, func(p *state.PersistentVolume) bool { return p.ID == part.VolumeID })]
		}
		p := withoutUnserved(current) // the operation may write to it
		p.Operation, p.Held = op.ID, part.Created
		pl.put(p)
	}
	return op
}

// inProgress returns the unfinished operations, including those just planned.
func (pl *Planner) inProgress() []*state.VolumeOperation {
	ops := slices.AppendSeq(slices.Clone(pl.planned), pl.v.ActiveVolumeOperations())
	return slices.DeleteFunc(ops, func(op *state.VolumeOperation) bool { return op.Done || op.Step == stepStart })
}

func (pl *Planner) ref(p *state.PersistentVolume) string { return query.VolumeRef(pl.v, p) }

// part begins the share of an existing volume in an operation.
func (pl *Planner) part(p *state.PersistentVolume) state.VolumePart {
	used, _ := pl.used(p.ID)
	return state.VolumePart{VolumeID: p.ID, Ref: pl.ref(p), LocationID: p.Location.ID, Bytes: used}
}

// checkManaged refuses a volume whose data shoal cannot or must not touch.
func (pl *Planner) checkManaged(p *state.PersistentVolume) error {
	switch l := p.Location; {
	case len(binding.Competitors(pl.v, p)) > 0:
		return control.ErrCompeting(pl.v, p)
	case l.Traits().Opaque:
		return apierr.Invalid("volume %s is stored by plugin %s: use the plugin's tools to copy its data", pl.ref(p), l.Plugin)
	case l.Traits().Plain && l.External:
		return apierr.Invalid("volume %s has driver options, so its data is outside the engine's storage: copy it with other tools", pl.ref(p))
	}
	return nil
}

// checkIdle refuses a volume that another user's operation has.
func (pl *Planner) checkIdle(p *state.PersistentVolume) error {
	if op := pl.v.VolumeOperation(p.Operation); op != nil {
		return apierr.Conflict(`volume %s has a %s in progress; wait for it, or run "shoal volume operation cancel %s"`, pl.ref(p), op.Type, op.ID)
	}
	return pl.checkManaged(p)
}

// checkPromotable is checkIdle for a promotion, to which a backup gives way.
func (pl *Planner) checkPromotable(p *state.PersistentVolume) error {
	if op := pl.v.VolumeOperation(p.Operation); op != nil && op.Type == typeBackup {
		return pl.checkManaged(p)
	}
	return pl.checkIdle(p)
}

// readable returns the location of a volume's data, with the node that can read it now.
func (pl *Planner) readable(p *state.PersistentVolume) (volumespec.Location, error) {
	l := p.Location
	if err := pl.checkManaged(p); err != nil {
		return l, err
	}
	switch {
	case p.Phase == volumespec.Lost:
		return l, apierr.Conflict("volume %s is lost: restore it, promote its standby copy, or rebind it", pl.ref(p))
	case p.Phase != volumespec.Ready || p.Inactive:
		return l, apierr.Conflict("volume %s is not ready yet: try again when its task has started", pl.ref(p))
	}
	if !l.Driver.Local() {
		switch writers := safeguard.WriterNodes(pl.v, p); len(writers) {
		case 0:
			if l.Traits().Attachable {
				return pl.reachDisk(p, volumerpc.Rsync, volumerpc.Restic)
			}
			return pl.reachShared(l, p.Class)
		case 1:
			l.NodeID = writers[0]
		default:
			l.NodeID = writers[0]
			return l, noSnapshotError{apierr.Conflict("volume %s has writers on %d nodes, so a snapshot would not be consistent: scale its services down first",
				pl.ref(p), len(writers))}
		}
	}
	return l, pl.checkSource(l.NodeID)
}

// group returns a volume followed by the local volumes that share a task or slot with it,
// directly or through each other. A task needs all of them on one node.
func group(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	members := []*state.PersistentVolume{p}
	for i := 0; i < len(members); i++ {
		for other := range v.VolumesOfNode(p.Location.NodeID) {
			isTied := other.Live() && other.Location.Driver.Local() && (!other.Unchanged || !binding.IsOnEveryNode(v, other.Name))
			if isTied && !slices.Contains(members, other) && related(v, members[i], other) {
				members = append(members, other)
			}
		}
	}
	return members
}

func related(v *state.View, a, b *state.PersistentVolume) bool {
	if overlap(a.Slots, b.Slots) && overlap(binding.ActiveSlots(v, a), binding.ActiveSlots(v, b)) {
		return true
	}
	for t := range v.TasksOfVolume(a.ID) {
		if slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.VolumeID == b.ID }) {
			return true
		}
	}
	return false
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func ready(n *state.Node) bool { return n != nil && n.Status.State == swarm.NodeStateReady }

func down(v *state.View, nodeID string) bool { return binding.Down(v.Node(nodeID)) }
