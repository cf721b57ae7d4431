package scheduler

import (
	"slices"

	"shoal/raftstore/state"
)

// LacksRoom returns the first of the services for which a node cannot take one more task,
// and the reason. A service is listed once for each task; moving are those of the tasks that
// exist on other nodes. Volumes are not considered.
func LacksRoom(v *state.View, nodeID string, services []*state.Service, moving ...*state.Task) (*state.Service, string) {
	nodes, info := oneNode(v, nodeID, v.Node(nodeID))
	for s := range v.Services() {
		nodes.noteAffinity(s)
	}
	arrives := func(id string) bool {
		return slices.ContainsFunc(services, func(s *state.Service) bool { return s.ID == id })
	}
	counted := map[string]bool{}
	for _, s := range services {
		d := nodes.current(revisionKey{s.ID, s.Revision})
		if d == nil {
			continue
		}
		if r := d.rules; r != nil {
			r.affinity = slices.DeleteFunc(r.affinity, func(a *affinity) bool { // what arrives together stays together
				return !a.Apart && !a.self && slices.ContainsFunc(a.ids, arrives)
			})
			nodes.countElsewhere(r, nodeID, moving, counted)
		}
		if reason := info.reject(d, s.ID); reason != "" {
			return s, reason
		}
		info.reserve(d, s.ID)
	}
	return nil, ""
}

// countElsewhere adds the tasks on other nodes that the rules refer to, once for each service.
func (s *nodeSet) countElsewhere(r *rules, nodeID string, moving []*state.Task, counted map[string]bool) {
	for _, a := range r.affinity {
		for _, id := range a.ids {
			for t := range s.view.TasksOfService(id) {
				if !counted[id] && t.NodeID != nodeID && meantToRun(t) && !slices.Contains(moving, t) {
					info := s.info(t.NodeID)
					info.node = s.view.Node(t.NodeID)
					info.countTask(id, t.Desired, +1)
				}
			}
			counted[id] = true
		}
	}
}
