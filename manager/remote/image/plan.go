package image

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// needs reports whether a task of the node is to run the image, will be updated to it, or may follow its volume there.
// A manager may need any image, for a backup of the cluster or as the second copy of a build.
func needs(v *state.View, nodeID, imageID string) bool {
	for t := range v.TasksOfNode(nodeID) {
		if t.Desired < taskstate.Shutdown && runs(v, t, imageID) {
			return true
		}
		if _, ok := nextImage(v, t); ok && usesImage(v, v.Revision(t.ServiceID, v.Service(t.ServiceID).Revision), imageID) {
			return true
		}
	}
	return followsData(v, nodeID, imageID) || query.Deref(v.Node(nodeID)).Spec.Role == swarm.NodeRoleManager
}

func runs(v *state.View, t *state.Task, imageID string) bool {
	return usesImage(v, v.Revision(t.ServiceID, t.Revision), imageID)
}

// asked are the nodes that may have an image.
type asked struct {
	groups [][]string // the likely ones first
	down   []string   // cannot be asked
}

// preferring moves a node to the front, if it is a candidate.
func (a asked) preferring(nodeID string) asked {
	for i, group := range a.groups {
		if at := slices.Index(group, nodeID); at >= 0 {
			a.groups[i] = slices.Delete(group, at, at+1)
			a.groups = slices.Insert(a.groups, 0, []string{nodeID})
			break
		}
	}
	return a
}

// candidates sorts all nodes but the one that asks by how likely they have the
// image.
func candidates(v *state.View, nodeID, imageID string) asked {
	holds := map[string]bool{}
	for r := range v.AllRevisions() {
		if r.Run == nil || r.Run.ImageID != imageID {
			continue
		}
		for t := range v.TasksOfService(r.ServiceID) {
			if t.Revision == r.Number && t.Status.State >= taskstate.Ready && t.Status.State <= taskstate.Running {
				holds[t.NodeID] = true
			}
		}
	}
	a := asked{groups: make([][]string, 3)}
	for n := range v.Nodes() {
		switch {
		case n.ID == nodeID:
		case n.Status.State == swarm.NodeStateDown:
			a.down = append(a.down, n.ID)
		case holds[n.ID]:
			a.groups[0] = append(a.groups[0], n.ID)
		case n.Spec.Role == swarm.NodeRoleManager:
			a.groups[1] = append(a.groups[1], n.ID)
		default:
			a.groups[2] = append(a.groups[2], n.ID)
		}
	}
	return a
}
