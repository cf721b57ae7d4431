package problem

import (
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	nodeGrace        = 30 * time.Second
	unreachableGrace = 3 * time.Minute
	// plannedGrace applies to outages that an operator has caused, such as the reboot of a drained node.
	plannedGrace = 15 * time.Minute
	// diskGrace leaves a node time to remove unused images.
	diskGrace = 2 * time.Minute
	// A disk is a problem from fullPercent, until it is below clearPercent.
	fullPercent  = 90
	clearPercent = 85
)

func nodeObject(v *state.View, nodeID string) api.ProblemObject {
	return api.ProblemObject{Type: api.ObjectNode, ID: nodeID, Name: query.NodeName(v, nodeID)}
}

func inMaintenance(n *state.Node) bool {
	return n != nil && n.Spec.Availability != swarm.NodeAvailabilityActive
}

func nodeGraceFor(n *state.Node, usual time.Duration) time.Duration {
	if inMaintenance(n) {
		return plannedGrace
	}
	return usual
}

func downNodes(f facts) (found []condition) {
	for n := range f.view.Nodes() {
		if n.InContact() {
			continue
		}
		object := nodeObject(f.view, n.ID)
		c := condition{
			key: "node/" + n.ID, object: object, explain: true, grace: nodeGraceFor(n, nodeGrace), since: n.DownSince,
			summary: "node " + object.Name + " is down", cause: n.Status.Message,
			fix: `check that the host and its Docker Engine are running, then run "shoal status" on it`,
		}
		if n.ViaTunnel {
			c.fix += `; it has no inbound port, so after a move of the managers, run "shoal node update --manager-addr ADDRESS self" there`
		}
		if n.Status.State != swarm.NodeStateDown {
			c.summary = "node " + object.Name + " is unreachable"
			c.grace = nodeGraceFor(n, unreachableGrace)
		}
		found = append(found, c)
	}
	return found
}

// failingManagers finds managers whose node is connected, but whose copy of the state falls behind.
func failingManagers(f facts) (found []condition) {
	for _, p := range f.peers {
		key := "manager/" + p.NodeID
		n := f.view.Node(p.NodeID)
		switch {
		case n == nil, p.Answers() && !p.WriteFailed:
		case !n.InContact():
			found = append(found, unknown(key))
		default:
			object := nodeObject(f.view, n.ID)
			cause := "the leader cannot reach it at " + p.Addr
			if p.Answers() {
				cause = "it cannot store changes"
			}
			found = append(found, condition{
				key: key, object: object, grace: nodeGraceFor(n, unreachableGrace), cause: cause,
				summary: "manager " + object.Name + " does not replicate the cluster state", fix: `run "shoal status" on ` + object.Name,
			})
		}
	}
	return found
}

func divergedManagers(f facts) (found []condition) {
	for _, p := range f.peers {
		key := "state/" + p.NodeID
		switch differs, wasCompared := f.stateDiffers[p.NodeID]; {
		case !wasCompared:
			found = append(found, unknown(key))
		case differs:
			object := nodeObject(f.view, p.NodeID)
			found = append(found, condition{
				key: key, object: object, grace: unreachableGrace, summary: "the cluster state of manager " + object.Name + " differs from the leader's",
				cause: "its copy may be damaged, and would be used if it became the leader",
				fix:   fmt.Sprintf(`run "shoal node demote %s", then "shoal node promote %[1]s"`, p.NodeID),
			})
		}
	}
	return found
}

func fullDisks(f facts) []condition {
	found := fullVolumes(f.view)
	for n := range f.view.Nodes() {
		key := "disk/" + n.ID
		disks, hasResponded := f.samples.disks[n.ID]
		isClear := hasResponded
		var causes []string
		for _, disk := range disks {
			used := 100 * (disk.Total - disk.Free) / max(1, disk.Total)
			isClear = isClear && used < clearPercent
			if used >= fullPercent {
				causes = append(causes, fmt.Sprintf("%s is %d%% full, with %s free", disk.Path, used, units.BytesSize(float64(disk.Free))))
			}
		}
		for _, path := range query.Deref(f.view.NodeStorage(n.ID)).Full {
			causes = append(causes, query.FullPath(f.view, n.ID, path))
		}
		switch {
		case len(causes) > 0:
			object := nodeObject(f.view, n.ID)
			found = append(found, condition{
				key: key, object: object, grace: diskGrace, summary: "a disk of node " + object.Name + " is nearly full",
				cause: strings.Join(causes, "; "), fix: `free space on the node; "shoal node df ` + object.Name + `" shows what uses it`,
			})
		case !isClear:
			found = append(found, unknown(key))
		}
	}
	return found
}
