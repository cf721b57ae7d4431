package scheduler

import (
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// home returns the node to try before all others, or "": the one that the orchestrator chose, or
// where the previous task of the slot has left data. Only a node that cannot take t loses
// it, not one where the service keeps failing: an empty volume elsewhere is no cure.
func (p *placement) home(t *state.Task, d *demand) string {
	switch {
	case t.NodeID != "":
		return t.NodeID
	case d.request != nil && (d.request.Prefer != "" || d.request.HasVolumes()):
		return d.request.Prefer
	case !d.rooted || t.Slot == 0:
		return ""
	}
	var last *state.Task
	for o := range p.nodes.view.TasksOfSlot(t.ServiceID, t.Slot) {
		ran := o.NodeID != "" && o.Status.State >= taskstate.Starting && o.Status.State != taskstate.Rejected
		if ran && o.ID != t.ID && (last == nil || o.CreatedAt.After(last.CreatedAt)) {
			last = o
		}
	}
	if last == nil {
		return ""
	}
	return last.NodeID
}

// localVolumes are the names of the volumes that are on the disk of each node.
func localVolumes(spec *swarm.TaskSpec) (names []string) {
	if spec.ContainerSpec == nil {
		return nil
	}
	for _, m := range spec.ContainerSpec.Mounts {
		if m.Type == mount.TypeVolume && m.Source != "" && local(m) {
			names = append(names, m.Source)
		}
	}
	return names
}

// useVolumes counts a task that uses the volumes of a demand on the node, or one
// less.
func (n *nodeInfo) useVolumes(d *demand, sign int) {
	for _, name := range d.volumes {
		users := n.volumes[name]
		if users == nil {
			users = map[string]int{}
			n.volumes[name] = users
		}
		tally(users, d.name, sign)
		if len(users) == 0 {
			delete(n.volumes, name)
		}
	}
}

// shares reports whether another service uses one of the volumes there. Its own
// tasks do not count: they are spread, each with a volume of its own.
func (n *nodeInfo) shares(d *demand) bool {
	for _, name := range d.volumes {
		for user := range n.volumes[name] {
			if user != d.name {
				return true
			}
		}
	}
	return false
}
