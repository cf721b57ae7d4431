package operation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// maxReasons limits the nodes that an error lists.
const maxReasons = 5

// need is what an operation asks of the node that receives data.
type need struct {
	tool   string
	copies []newCopy
	avoid  string // a node ID
	prefer string // a node ID
	// headroom is set if the copies only protect data, and so must leave a margin.
	headroom bool
}

// newCopy is data that may become a volume's location.
type newCopy struct {
	volume *state.PersistentVolume
	bytes  int64
	onNode string // already has the space for it
}

// checkAgent refuses a node that cannot run a tool now.
func (pl *Planner) checkAgent(n *state.Node, tool string) error {
	switch storage := pl.v.NodeStorage(n.ID); {
	case !ready(n):
		return fmt.Errorf("it is %s", n.Status.State)
	case !binding.HasAgent(n):
		return errors.New("its version of shoal does not support volumes; upgrade it")
	case !pl.v.HasReported(n.ID):
		return errors.New("it has not reported its storage yet; try again shortly")
	case !slices.Contains(storage.Tools, tool):
		return fmt.Errorf("%s is not installed; install it on that node", tool)
	}
	return nil
}

func (pl *Planner) checkTool(nodeID, tool string) error {
	n := pl.v.Node(nodeID)
	if n == nil {
		return apierr.Conflict("the data is on node %s, which has left the cluster", nodeID)
	}
	if err := pl.checkAgent(n, tool); err != nil {
		return apierr.Conflict("node %s cannot read the data: %v", query.HostnameOf(pl.v, nodeID), err)
	}
	return nil
}

func (pl *Planner) checkSource(nodeID string) error { return pl.checkTool(nodeID, volumerpc.Rsync) }

// reachShared sets the node of a location on shared storage to one that can read it.
func (pl *Planner) reachShared(l volumespec.Location, className string) (volumespec.Location, error) {
	class, _ := pl.v.VolumeClass(className)
	class.Storage = l.Storage
	n, err := pl.choose("", need{prefer: l.NodeID}, func(n *state.Node) error {
		return cmp.Or(pl.checkAgent(n, volumerpc.Rsync), binding.CanProvision(pl.v, class, n, 0))
	})
	if err == nil {
		l.NodeID = n.ID
	}
	return l, err
}

// classOf returns the constraints and storage for a new copy of a volume.
func (pl *Planner) classOf(p *state.PersistentVolume) volumespec.Class {
	class := volumespec.Class{Driver: volumespec.Docker}
	if found, ok := pl.v.VolumeClass(p.Class); ok && p.Class != "" {
		class = found
	}
	switch l := p.Location; {
	case l.Driver != "" && !l.External:
		class.Storage = l.Storage // a changed class affects only new volumes
	case l.External && class.Driver != l.Driver:
		class.Storage = volumespec.Storage{Driver: volumespec.Directory}
	}
	return class
}

func (pl *Planner) sizeOf(p *state.PersistentVolume) int64 {
	if claim := pl.v.ClaimOf(p); claim != nil && p.Location.ID == "" {
		return claim.Spec.Size
	}
	return p.Location.Size
}

func (pl *Planner) newLocation(p *state.PersistentVolume, nodeID string) volumespec.Location {
	return binding.NewLocation(pl.newID(), p.Name, nodeID, pl.classOf(p).Storage, pl.sizeOf(p))
}

// target returns the named node if it meets a need, or the best node for "".
func (pl *Planner) target(ref string, d need) (*state.Node, error) {
	return pl.choose(ref, d, func(n *state.Node) error {
		if n.ID == d.avoid {
			return errors.New("the volume is already there")
		}
		if err := pl.checkAgent(n, d.tool); err != nil {
			return err
		}
		return cmp.Or(pl.checkStorage(n, d), pl.checkTasks(n, d.copies))
	})
}

// findTarget finds a node, or the one that has replaced it. Of several with one hostname, as after a reinstall, it takes the only ready one.
func (pl *Planner) findTarget(ref string) (*state.Node, error) {
	n, err := query.FindNode(pl.v, ref)
	named := slices.DeleteFunc(slices.Collect(pl.v.Nodes()), func(n *state.Node) bool {
		hasName := strings.EqualFold(n.Description.Hostname, ref) || n.Facts().Replaces(ref)
		return !ready(n) || !hasName
	})
	if err != nil && len(named) == 1 {
		return named[0], nil
	}
	return n, err
}

func (pl *Planner) choose(ref string, d need, check func(*state.Node) error) (*state.Node, error) {
	if ref != "" {
		n, err := pl.findTarget(ref)
		if err != nil {
			return nil, err
		}
		if err := check(n); err != nil {
			return nil, apierr.Conflict("node %s cannot be used: %v", query.HostnameOf(pl.v, n.ID), err)
		}
		return n, nil
	}
	var reasons []string
	for _, n := range pl.candidates(d) {
		err := check(n)
		if err == nil {
			return n, nil
		}
		if len(reasons) < maxReasons {
			reasons = append(reasons, query.HostnameOf(pl.v, n.ID)+": "+err.Error())
		}
	}
	return nil, apierr.Conflict("no suitable node (%s)", cmp.Or(strings.Join(reasons, "; "), "the cluster has no other node"))
}

// candidates returns the preferred node, then the others by their number of volumes.
func (pl *Planner) candidates(d need) (nodes []*state.Node) {
	load := map[string]int{}
	for _, op := range pl.inProgress() {
		for _, part := range op.Parts {
			load[part.To.NodeID]++
		}
	}
	for n := range pl.v.Nodes() {
		for p := range pl.v.VolumesOfNode(n.ID) {
			if p.Live() {
				load[n.ID]++
			}
		}
		if n.ID != d.avoid {
			nodes = append(nodes, n)
		}
	}
	load[d.prefer] = -1
	slices.SortStableFunc(nodes, func(a, b *state.Node) int { return cmp.Compare(load[a.ID], load[b.ID]) })
	return nodes
}

func (pl *Planner) checkStorage(n *state.Node, d need) error {
	total, checkSpace := map[string]int64{}, pl.checkSpace
	if d.headroom {
		checkSpace = pl.checkHeadroom
	}
	for _, c := range d.copies {
		p, class, size := c.volume, pl.classOf(c.volume), pl.sizeOf(c.volume)
		if err := cmp.Or(binding.CanProvision(pl.v, class, n, 0), pl.checkNewDisk(n, c, class)); err != nil {
			return err
		}
		if !class.Driver.Local() {
			continue
		}
		if nameTaken(pl.v, p, n.ID) || pl.nameArriving(p, n.ID) {
			return fmt.Errorf("it has another volume named %s; remove or move that one first", p.Name)
		}
		if class.Traits().Preallocated && c.bytes > size {
			return fmt.Errorf("the data needs %s and volume %s is limited to %s; resize it first", bytesText(c.bytes), p.Name, bytesText(size))
		}
		if !class.Traits().Preallocated && p.Location.NodeID == n.ID {
			size = 0 // the old location's reservation passes to the new one
		}
		if c.onNode != n.ID {
			total[class.Path] += max(c.bytes, size)
		}
		if err := checkSpace(n.ID, class.Path, total[class.Path]); err != nil {
			return err
		}
	}
	return nil
}

// nameTaken reports whether a node has a live volume whose name p would need there.
func nameTaken(v *state.View, p *state.PersistentVolume, nodeID string) bool {
	for other := range v.VolumesNamed(p.Name) {
		if other.Live() && other.Location.NodeID == nodeID && namesake(p, other) {
			return true
		}
	}
	return false
}

// namesake reports whether two volumes cannot be on one node. The replicas of a claim can.
func namesake(a, b *state.PersistentVolume) bool {
	own := func(p *state.PersistentVolume) bool { return p.Replica != "" && !p.Location.Traits().Plain }
	return a.ID != b.ID && a.Name == b.Name && !own(a) && !own(b)
}

func (pl *Planner) nameArriving(p *state.PersistentVolume, nodeID string) bool {
	return slices.ContainsFunc(pl.arriving(nodeID), func(other *state.PersistentVolume) bool { return namesake(p, other) })
}

// arriving returns the volumes that operations are bringing to a node from elsewhere.
func (pl *Planner) arriving(nodeID string) (volumes []*state.PersistentVolume) {
	for _, op := range pl.inProgress() {
		for _, part := range op.Parts {
			p := pl.v.PersistentVolume(part.VolumeID)
			if p != nil && replaces(op) && part.To.NodeID == nodeID && p.Location.NodeID != nodeID {
				volumes = append(volumes, p)
			}
		}
	}
	return volumes
}

// checkSpace counts the transfers in progress in full, because a node reports its space
// only now and then.
func (pl *Planner) checkSpace(nodeID, path string, bytes int64) error {
	free, known := pl.v.UnreservedSpace(nodeID, path)
	for _, op := range pl.inProgress() {
		for _, part := range op.Parts {
			if part.To.NodeID == nodeID && part.To.Path == path && !op.Background && op.Type != typePromote {
				free -= max(part.Bytes, part.To.Size)
			}
			if part.Snapshot.NodeID == nodeID && part.Snapshot.Path == path && (op.Step == stepSnapshot || op.Step == stepPrecopy) && op.Type != typeStandby {
				free -= part.Bytes
			}
		}
	}
	if free = max(free, 0); known && bytes > free {
		return fmt.Errorf("not enough space: %s needed, %s available", bytesText(bytes), bytesText(free))
	}
	return nil
}

// checkTasks refuses a node on which the tasks of the volumes could not run.
func (pl *Planner) checkTasks(n *state.Node, copies []newCopy) error {
	var volumes []*state.PersistentVolume
	for _, c := range copies {
		if pl.classOf(c.volume).Driver.Local() && c.volume.Location.NodeID != n.ID {
			volumes = append(volumes, c.volume)
		}
	}
	if len(volumes) == 0 {
		return nil
	}
	if n.Spec.Availability != swarm.NodeAvailabilityActive {
		return fmt.Errorf("its availability is %s", n.Spec.Availability)
	}
	volumes = append(pl.arriving(n.ID), volumes...)
	var moving []*state.Task
	for _, p := range volumes {
		moving = slices.AppendSeq(moving, pl.v.TasksOfVolume(p.ID))
	}
	if s, reason := scheduler.LacksRoom(pl.v, n.ID, pl.tasksOf(volumes), moving...); s != nil {
		return fmt.Errorf("service %s could not run there: %s", s.Spec.Name, reason)
	}
	return nil
}

// tasksOf returns the services that use the volumes, once for each task that would follow
// them and at least once.
func (pl *Planner) tasksOf(volumes []*state.PersistentVolume) (services []*state.Service) {
	seen := map[string]bool{}
	for _, p := range volumes {
		for t := range pl.v.TasksOfVolume(p.ID) {
			if s := pl.v.Service(t.ServiceID); s != nil && t.Desired <= taskstate.Running && !seen[t.ID] && !global(s) {
				seen[t.ID], services = true, append(services, s)
			}
		}
	}
	for _, p := range volumes {
		for _, s := range users(pl.v, p) {
			if !global(s) && !slices.Contains(services, s) {
				services = append(services, s)
			}
		}
	}
	return services
}

// users returns the services that use a volume or, if it has no data yet, wait for it.
func users(v *state.View, p *state.PersistentVolume) []*state.Service {
	if p.Location.ID == "" {
		return slices.AppendSeq(binding.Services(v, p), v.ServicesMounting(p.Name))
	}
	return binding.Services(v, p)
}

func global(s *state.Service) bool { return s.Spec.Mode.Global != nil || s.Spec.Mode.GlobalJob != nil }

func bytesText(n int64) string { return units.BytesSize(float64(n)) }
