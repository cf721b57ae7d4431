package scheduler

import (
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

// LacksRoom returns the first of the services for which a node cannot take one more task,
// and the reason. A service is listed once for each task. Volumes are not considered.
func LacksRoom(v *state.View, nodeID string, services []*state.Service) (*state.Service, string) {
	nodes := &nodeSet{view: v}
	nodes.clear()
	info := nodes.info(nodeID)
	info.node = v.Node(nodeID)
	for t := range v.TasksOfNode(nodeID) {
		nodes.count(t, +1)
	}
	for _, s := range services {
		d := nodes.demand(revisionKey{s.ID, s.Revision})
		if d == nil {
			continue
		}
		if reason := info.reject(d, s.ID); reason != "" {
			return s, reason
		}
		info.countTask(s.ID, taskstate.Running, +1)
		info.take(d, +1)
	}
	return nil, ""
}
