package replication

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// candidacies reads managers from letters, a first: V votes, v does so and is out of
// reach, x votes and is gone; S stands by, s does so and is out of reach.
func candidacies(letters string) (all []candidate) {
	for i, l := range letters {
		c := candidate{Peer: raftstore.Peer{ID: string(rune('a' + i)), Voter: strings.ContainsRune("Vvx", l), Reachable: l == 'V' || l == 'S'}}
		c.gone = l == 'x'
		all = append(all, c)
	}
	return all
}

func TestPlanVote(t *testing.T) {
	for _, c := range []struct{ managers, want string }{
		{"V", ""},
		{"VS", "promote b"},
		{"VV", ""},
		{"VVS", "promote c"},
		{"VVVS", ""}, // four survive no more than three
		{"VVVSS", "promote d"},
		{"VVVVS", "promote e"},
		{"VVVSs", ""}, // until the fifth is there
		{"VVVV", "stand by d"},
		{"VvVV", "stand by b"}, // whoever is not there first
		{"VvVS", ""},           // it may be restarting
		{"VxVS", "promote d"},  // first another one has the vote,
		{"VxVV", "stand by b"}, // then the lost one loses it
		{"VsVV", ""},
		{"VSVV", ""},  // and stands by when it is back
		{"VxV", ""},   // nobody is there to vote in its place
		{"VVVxx", ""}, // so it is with two of five
		{"VVVxxS", "promote f"},
		{"VVVVVVVSS", ""},
		{"VVVVVVxSS", "promote h"},
		{"VVVVVVxVS", "stand by g"},
		{"VVVVVVVVV", "stand by i"}, // by a version that let all vote
	} {
		step, _ := planVote(candidacies(c.managers), "a")
		if got := strings.TrimSpace(step.what + " " + step.nodeID); got != c.want {
			t.Errorf("%s: %q, want %q", c.managers, got, c.want)
		}
	}
}

// margin is how many more of those that vote and answer may be lost.
func margin(all []candidate) (margin, voters int) {
	there := 0
	for _, c := range all {
		if c.Voter {
			voters++
			if c.Reachable {
				there++
			}
		}
	}
	return there - voters/2 - 1, voters
}

// Whatever fails, is given up and comes back: no change of who votes makes the
// cluster survive less, neither now nor once all are back.
func TestVotesThatPassOnLowerNoSafety(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := candidacies("VVV" + strings.Repeat("S", rapid.IntRange(0, 7).Draw(t, "standing by")))
		for range rapid.IntRange(1, 20).Draw(t, "events") {
			c := &all[rapid.IntRange(1, len(all)-1).Draw(t, "manager")]
			switch rapid.SampledFrom([]string{"fails", "is gone", "is back"}).Draw(t, "what") {
			case "fails":
				c.Reachable = false
			case "is gone":
				c.gone = !c.Reachable
			case "is back":
				c.Reachable, c.gone = true, false
			}
			settle(t, all)
		}
	})
}

// settle takes one step after the other, as long as there is a quorum for it.
func settle(t *rapid.T, all []candidate) {
	for steps := 0; ; steps++ {
		before, voters := margin(all)
		step, ok := planVote(all, "a")
		if !ok || before < 0 {
			if gone, heir := slices.ContainsFunc(all, func(c candidate) bool { return c.Voter && c.gone }), slices.ContainsFunc(all, func(c candidate) bool { return !c.Voter && c.Reachable }); before >= 0 && gone && heir {
				t.Fatalf("a lost manager has a vote that another one could have: %+v", all)
			}
			if before >= 0 && voters > maxVoters {
				t.Fatalf("%d managers vote", voters)
			}
			return
		}
		i := slices.IndexFunc(all, func(c candidate) bool { return c.ID == step.nodeID })
		all[i].Voter = step.what == "promote"
		after, now := margin(all)
		if after < before || (now-1)/2 < min((voters-1)/2, maxVoters/2) || !all[0].Voter || now > maxVoters+1 || steps > 2*len(all) {
			t.Fatalf("step %d, %s %s: %d more may fail, before %d; %d vote, before %d", steps, step.what, step.nodeID, after, before, now, voters)
		}
	}
}

func TestCandidatesAreGoneAfterTheTimeThatIsSet(t *testing.T) {
	now := time.Now()
	lost := statetest.Node("b", statetest.Manager, statetest.Down, func(n *state.Node) { n.DownSince = now.Add(-10 * time.Minute) })
	for after, want := range map[time.Duration]bool{0: true, 5 * time.Minute: true, 11 * time.Minute: false} {
		for _, reachable := range []bool{false, true} {
			v := statetest.View(&state.Cluster{StandbyAfter: after}, lost, statetest.Node("w"))
			got := candidates(v, []raftstore.Peer{{ID: "b", Reachable: reachable}, {ID: "w"}, {ID: "removed"}}, now)
			if len(got) != 1 || got[0].gone != (want && !reachable) {
				t.Errorf("after %s, reachable %v: %s", after, reachable, fmt.Sprint(got))
			}
		}
	}
}
