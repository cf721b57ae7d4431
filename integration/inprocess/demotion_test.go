package inprocess

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
)

// setRole asks via for another role of the node id, as the command does: again
// when the node has changed in between.
func setRole(t *testing.T, via *machine, id string, role swarm.NodeRole) (err error) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprintf("an answer to %s becoming a %s", id, role), func() (string, bool) {
		var n swarm.Node
		if n, _, err = via.api.NodeInspectWithRaw(t.Context(), id); err != nil {
			return err.Error(), false
		}
		n.Spec.Role = role
		err = via.api.NodeUpdate(t.Context(), id, n.Version, n.Spec)
		return fmt.Sprint(err), err == nil || !strings.Contains(err.Error(), "out of sequence")
	})
	return err
}

// A manager that is demoted has its vote until the others go on without it: with
// one of four down, the first demotion needs all of the other three.
func TestDemotionsKeepTheQuorum(t *testing.T) {
	t.Parallel()
	c := form(t, 4, 0)
	first, second, away, last := c.machines[0], c.machines[1], c.machines[2], c.machines[3]
	secondID, firstID, awayID := second.id(), first.id(), away.id()
	away.stop()
	harness.WaitFor(t, away.name+" to be missed", func() (string, bool) {
		n, _, err := last.api.NodeInspectWithRaw(t.Context(), awayID)
		return harness.DescribeNode(n), err == nil && n.ManagerStatus != nil && n.ManagerStatus.Reachability == swarm.ReachabilityUnreachable
	})
	if err := setRole(t, last, secondID, swarm.NodeRoleWorker); err != nil {
		t.Fatal(err)
	}
	harness.WaitFor(t, "the first demotion", func() (string, bool) {
		n, _, err := last.api.NodeInspectWithRaw(t.Context(), secondID)
		return harness.DescribeNode(n), err == nil && n.ManagerStatus == nil
	})
	if err := setRole(t, last, firstID, swarm.NodeRoleWorker); err == nil || !strings.Contains(err.Error(), "loss of quorum") {
		t.Errorf("a demotion that leaves one of two managers: %v", err)
	}
	harness.Create(t, last.api, harness.Spec("web", 2)) // there is a leader
	away.start()
	c.awaitNodes(last, 3, 1)
	if err := setRole(t, last, firstID, swarm.NodeRoleWorker); err != nil {
		t.Fatal(err)
	}
	c.awaitNodes(last, 2, 2)
	c.awaitControl(first, false)
}

func TestTwoManagersAreDemotedAtOnce(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	stays := c.machines[2]
	var g sync.WaitGroup
	for _, m := range c.machines[:2] { // the leader among them
		id := m.id()
		g.Go(func() {
			if err := setRole(t, stays, id, swarm.NodeRoleWorker); err != nil {
				t.Error(err)
			}
		})
	}
	g.Wait()
	c.awaitNodes(stays, 1, 2)
	harness.Create(t, stays.api, harness.Spec("web", 3))
	c.converged(stays, "web", 3)
}

// Whoever is promoted again forgets no log that it votes by, however soon that is.
func TestRolesThatAlternateQuicklyLoseNothing(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	first, other := c.machines[0], c.machines[1]
	id := other.id()
	w := harness.StartWriters(t.Context(), "w", first.api, c.machines[2].api)
	for range 8 {
		for _, role := range []swarm.NodeRole{swarm.NodeRoleWorker, swarm.NodeRoleManager} {
			if err := setRole(t, first, id, role); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Await(t.Context(), 5); err != nil {
			t.Fatal(err)
		}
	}
	w.Stop()
	c.awaitNodes(first, 3, 0)
	c.awaitControl(other, true)
	harness.WaitFor(t, "three votes", func() (string, bool) { // who is promoted answers before it has its own
		text := string(first.metrics())
		return text, strings.Contains(text, "\nshoal_manager_healthy_voters 3\n")
	})
	c.machines[2].stop() // the vote of the other one is needed
	w.Verify(t, other.api)
}

// A script leaves as soon as the demotion is accepted, which is before the node has its new certificate.
func TestAManagerLeavesRightAfterItsDemotion(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	leader := c.machines[0]
	follower := c.machines[1]
	stays := c.machines[2]
	if err := follower.api.SwarmLeave(t.Context(), false); !errdefs.IsUnavailable(err) {
		t.Fatalf("leave before the demotion: got %v, want a refusal", err)
	}
	for _, m := range []*machine{follower, leader} {
		harness.Must(t, setRole(t, stays, m.id(), swarm.NodeRoleWorker))
		if err := m.api.SwarmLeave(t.Context(), false); err != nil {
			t.Fatalf("leave of %s: %v", m.name, err)
		}
	}
	harness.Create(t, stays.api, harness.Spec("web", 1))
	c.converged(stays, "web", 1)
}
