package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/net/election"
	"shoal/raftstore/state"
)

// Distance returns a warning if two managers are too far apart for the leader's election timeout.
func Distance(v *state.View, pairs []api.Pair, electionTimeout time.Duration) []api.NodeFinding {
	far, trip := farthestManagers(v, pairs)
	suggested := election.Timeout(electionTimeout, trip)
	if suggested == electionTimeout {
		return nil
	}
	return []api.NodeFinding{{
		Node:  far[0],
		Check: "to " + far[1], Level: api.Warn,
		Detail: fmt.Sprintf("the round trip between these managers is %s, so with an election timeout of %s a lost packet can start an election",
			trip.Round(time.Millisecond), electionTimeout),
		Remedy: fmt.Sprintf(`set "election-timeout: %s" in /etc/shoal/daemon.yaml on every manager and restart its daemon, or keep the managers in one place`,
			suggested),
	}}
}

// farthestManagers goes by the fastest measurement of each pair, because a busy host only adds to one.
func farthestManagers(v *state.View, pairs []api.Pair) (names [2]string, longest time.Duration) {
	isManager := map[string]bool{}
	for n := range v.Nodes() {
		if n.CurrentRole() == swarm.NodeRoleManager {
			isManager[v.Hostname(n.ID)] = true
		}
	}
	samples := map[[2]string][]time.Duration{}
	var keys [][2]string
	for _, p := range pairs {
		if !isManager[p.From] || !isManager[p.To] || p.RTT == 0 {
			continue
		}
		key := [2]string{min(p.From, p.To), max(p.From, p.To)}
		keys = append(keys, key)
		samples[key] = append(samples[key], p.RTT/2) // TCP and TLS take a round trip each
		if p.MeshRTT > 0 {
			samples[key] = append(samples[key], p.MeshRTT)
		}
	}
	for _, key := range keys {
		if trip := slices.Min(samples[key]); trip > longest {
			names = key
			longest = trip
		}
	}
	return names, longest
}
