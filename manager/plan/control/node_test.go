package control

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/httperr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// What users are told who change the members of a cluster. Where Swarm refuses, its
// clients match the status and how the message begins; the rest is the next step.
// The managers are m1, which leads, and m2 to m4; capitals are out of reach, and
// whoever stands by is in brackets.
func TestAnswersToWhoChangesMembers(t *testing.T) {
	const (
		rpc     = "rpc error: code = FailedPrecondition desc = "
		quorum  = rpc + "can't remove member from the raft: this would result in a loss of quorum"
		isUp    = " is not down and can't be removed: run `shoal leave` on it first, or use --force"
		manages = " is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal"
	)
	for _, c := range []struct {
		managers, ask string
		status        int
		says          string
		step          string
	}{
		{"m1", "promote w1", 200, "", ""},
		{"m1", "promote W2", 200, "", ""}, // once it is back
		{"m1", "promote m1", 200, "", ""},
		{"m1", "promote nobody", 404, "node nobody not found", ""},
		{"m1", "demote w1", 200, "", ""},
		{"m1", "demote m1", 400, rpc + "attempting to demote the last manager of the swarm", "promote another node first"},
		{"m1 m2", "demote m1", 200, "", ""},
		{"m1 M2", "demote M2", 200, "", ""},
		{"m1 M2", "demote m1", 400, quorum, "of the 1 remaining managers only 0 are reachable and 1 are required"},
		{"m1 m2 m3", "demote m1", 200, "", ""},
		{"m1 m2 M3", "demote m2", 400, quorum, "Restart or demote the unreachable managers first"},
		{"m1 m2 M3", "demote M3", 200, "", ""},
		{"m1 m2 M3 (m4)", "demote m2", 200, "", ""},
		{"m1 m2 M3 (M4)", "demote m2", 400, quorum, ""},
		{"m1 m2 m3 (M4)", "demote m2", 200, "", ""},
		{"m1", "rm w1", 400, rpc + "node w1" + isUp, ""},
		{"m1", "rm --force w1", 200, "", ""},
		{"m1", "rm W2", 200, "", ""},
		{"m1", "rm nobody", 404, "node nobody not found", ""},
		{"m1", "rm --force m1", 400, rpc + "node m1" + manages, ""},
		{"m1 m2 M3", "rm M3", 400, rpc + "node M3" + manages, ""},
		{"m1 m2 M3", "rm --force M3", 400, rpc + "node M3" + manages, ""},
		{"m1 m2 w1", "rm w1", 400, rpc + "node w1" + isUp, ""}, // demoted, and still a member
		{"m1 m2 w1", "rm --force w1", 400, rpc + "node w1 is being demoted", "shoal node inspect --pretty w1"},
		{"m1 m2 W2", "rm W2", 400, rpc + "node W2 is being demoted", "shoal node inspect --pretty W2"},
	} {
		view, peers := members(c.managers)
		words := strings.Fields(c.ask)
		ref := words[len(words)-1]
		var changes []state.Change
		var err error
		if words[0] == "rm" {
			changes, _, err = PlanNodeRemoval(view, ref, len(words) == 3, peers)
		} else {
			spec := swarm.NodeSpec{Role: swarm.NodeRoleWorker, Availability: swarm.NodeAvailabilityActive}
			if words[0] == "promote" {
				spec.Role = swarm.NodeRoleManager
			}
			var version uint64
			if n := view.Node(ref); n != nil {
				version = n.Version.Index
			}
			changes, err = PlanNodeUpdate(view, ref, version, spec, nil, peers)
		}
		got, text := 200, ""
		if err != nil {
			got, text = httperr.Status(err), err.Error()
		}
		if got != c.status || !strings.HasPrefix(text, c.says) || !strings.Contains(text, c.step) || (err == nil) != (len(changes) > 0) {
			t.Errorf("%s, %s: %d %q and %d changes; want %d %q, and %q", c.managers, c.ask, got, text, len(changes), c.status, c.says, c.step)
		}
	}
}

// members are managers as TestAnswersToWhoChangesMembers writes them, and the
// workers w1 and W2, of which the second is down.
func members(managers string) (*state.View, []query.Peer) {
	objects := []state.Object{statetest.Node("w1"), statetest.Node("W2", statetest.Down)}
	var peers []query.Peer
	for id := range strings.FieldsSeq(managers) {
		id, standby := strings.CutPrefix(strings.TrimSuffix(id, ")"), "(")
		silent := strings.ToUpper(id) == id
		peers = append(peers, query.Peer{NodeID: id, Leader: id == "m1", Reachable: !silent, Standby: standby})
		if strings.EqualFold(id[:1], "w") {
			continue // on its way out
		}
		options := []func(*state.Node){statetest.Manager}
		if silent {
			options = append(options, statetest.Down)
		}
		objects = append(objects, statetest.Node(id, options...))
	}
	return statetest.View(objects...), peers
}
