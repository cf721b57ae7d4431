package explain

import (
	"slices"
	"strings"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainTraffic names the nodes that the traffic policy leaves without a task.
func explainTraffic(v *state.View, s *state.Service, why *finding) {
	if s.Traffic != api.TrafficLocal {
		return
	}
	hasTask := map[string]bool{}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.Available() {
			hasTask[t.NodeID] = true
		}
	}
	var without []string
	for n := range v.Nodes() {
		if !hasTask[n.ID] && !v.NodeGone(n.ID) {
			without = append(without, query.NodeName(v, n.ID))
		}
	}
	if len(without) == 0 {
		return
	}
	slices.Sort(without)
	why.Evidence = append(why.Evidence, "x-traffic: local refuses connections on nodes without a ready task: "+strings.Join(query.Bounded(without), ", "))
}
