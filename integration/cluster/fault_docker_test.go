//go:build docker

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/google/go-cmp/cmp"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// replicas is how many tasks the service has that faults must not harm: two
// a host.
const replicas = 10

// TestFaults breaks one cluster of three managers, h1 to h3, and two workers
// in one way after the other. Each part leaves it whole.
func TestFaults(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 5, 3)
	harness.Create(t, s.API[s.Host(2)], harness.Spec("web", replicas, "/bin/sleep", "1000000"))
	s.Converged(t, s.Host(1), "web", replicas)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"a killed daemon adopts its containers when it is back", killedDaemon},
		{"a short cut or pause moves nothing", shortAbsence},
		{"a restarted engine gets its tasks back", restartedEngine},
		{"a killed engine gets its tasks back", killedEngine},
		{"an engine that stays away takes its node out", absentEngine},
		{"a worker that is cut off is replaced and cleaned up", cutWorker},
		{"writes outlive a cut of the leader", cutLeader},
		{"writes outlive a kill of the leader", killedLeader},
		{"a dead node is removed by force and can join again", removedNode},
		{"a power cut of all daemons loses nothing", allDaemons},
		{"a host that loses power comes back", powerCut},
		{"a client continues on another manager", clientFailover}, // last: it demotes a manager
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, s) }) {
			return // what follows would only fail as well
		}
	}
}

// undisturbed notes tasks and containers of the service and returns a
// function that says what has changed since.
func undisturbed(t *testing.T, s *harness.Site, via *lab.Host) func() {
	t.Helper()
	tasks := s.Converged(t, via, "web", replicas)
	containers, err := s.Running(t, "web", s.Hosts()...)
	harness.Must(t, err)
	return func() {
		t.Helper()
		if diff := cmp.Diff(harness.TaskIDs(tasks), harness.TaskIDs(s.Converged(t, via, "web", replicas))); diff != "" {
			t.Errorf("tasks (-before +after):\n%s", diff)
		}
		again, err := s.Running(t, "web", s.Hosts()...)
		if diff := cmp.Diff(containers, again); diff != "" || err != nil {
			t.Errorf("err %v, containers (-before +after):\n%s", err, diff)
		}
	}
}

// movesNothing checks that a short absence of nodes replaces no task. On a busy machine the absence
// can last long enough for a node to go down, and then it is repeated.
func movesNothing(t *testing.T, s *harness.Site, via *lab.Host, absence func()) {
	t.Helper()
	const attempts, short = 5, 6 * time.Second
	for range attempts {
		check, began := undisturbed(t, s, via), time.Now()
		absence()
		s.AwaitReady(t, via, 5)
		took := time.Since(began)
		if took < short || tiertest.Soak() {
			check()
			return
		}
		t.Logf("the absence took %v", took)
	}
	t.Errorf("none of %d absences took less than %v", attempts, short)
}

func killedDaemon(t *testing.T, s *harness.Site) {
	for _, h := range []*lab.Host{s.Host(5), s.Host(3)} {
		id := s.NodeID(t, h)
		movesNothing(t, s, s.Host(1), func() {
			harness.Must(t, h.Daemon().Kill9())
			harness.StartDaemon(t, h)
		})
		if again := s.NodeID(t, h); again != id {
			t.Errorf("%s was %s and is %s", h.Name, id, again)
		}
	}
}

func shortAbsence(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	via := s.Host(1)
	paused, cut := s.Host(4), s.Host(5)
	movesNothing(t, s, via, func() {
		harness.Must(t, paused.Daemon().Pause())
		harness.Must(t, cut.Cut())
		if tiertest.Soak() {
			harness.Hold(t, 3*time.Second)
		}
		harness.Hold(t, 2*time.Second)
		harness.Must(t, paused.Daemon().Resume())
		harness.Must(t, cut.Heal())
		// Both must have been heard of again for this to work.
		for _, h := range []*lab.Host{paused, cut} {
			harness.Shoal(t, via, "node", "update", "--label-add", "back=yes", h.Name)
		}
	})
	check := undisturbed(t, s, via)
	harness.Hold(t, 7*time.Second) // longer than what was left of the patience with them
	s.AwaitReady(t, via, 5)
	check()
}

func restartedEngine(t *testing.T, s *harness.Site) {
	h := s.Host(5)
	harness.Must(t, h.StopEngine(t.Context()))
	harness.Must(t, h.StartEngine(t.Context()))
	s.Converged(t, s.Host(1), "web", replicas)
	s.AwaitReady(t, s.Host(1), 5)
}

func killedEngine(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	h := s.Host(4)
	harness.Must(t, h.Engine().Kill9())
	harness.Must(t, h.StartEngine(t.Context()))
	s.Converged(t, s.Host(1), "web", replicas)
	s.AwaitReady(t, s.Host(1), 5)
}

// absentEngine: a daemon without an engine can run nothing, so its node is down.
func absentEngine(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	via, h := s.Host(1), s.Host(4)
	id := s.NodeID(t, h)
	ensureTasks(t, s, via, id)
	harness.Must(t, h.StopEngine(t.Context()))
	rest := harness.Others(s.Hosts(), h)
	tasks := harness.Converged(t, s.API[via], "web", replicas, func() ([]string, error) { return s.Running(t, "web", rest...) })
	if n := harness.PerNode(tasks)[id]; n > 0 {
		t.Errorf("%d tasks are still on the node whose engine is away", n)
	}
	harness.Must(t, h.StartEngine(t.Context()))
	s.AwaitReady(t, via, 5)
	s.Converged(t, via, "web", replicas)
}

func cutWorker(t *testing.T, s *harness.Site) {
	via, h := s.Host(1), s.Host(5)
	id := s.NodeID(t, h)
	harness.SetAvailability(t, s.API[via], id, swarm.NodeAvailabilityActive)
	ensureTasks(t, s, via, id)
	start := time.Now()
	harness.Must(t, h.Cut())
	rest := harness.Others(s.Hosts(), h)
	tasks := harness.Converged(t, s.API[via], "web", replicas, func() ([]string, error) { return s.Running(t, "web", rest...) })
	t.Logf("replaced %v after the cut", time.Since(start))
	if n := harness.PerNode(tasks)[id]; n > 0 {
		t.Errorf("%d tasks are still on the node that is cut off", n)
	}
	if left, err := s.Running(t, "web", h); len(left) == 0 || err != nil {
		t.Errorf("the node that is cut off stopped its containers, err %v", err)
	}
	start = time.Now()
	harness.Must(t, h.Heal())
	s.AwaitReady(t, via, 5)
	s.Converged(t, via, "web", replicas) // no container too many, also on h
	t.Logf("cleaned up %v after healing", time.Since(start))
}

// ensureTasks sees to it that a node has tasks of the service to lose: tasks
// do not move back by themselves to a node that was away.
func ensureTasks(t *testing.T, s *harness.Site, via *lab.Host, id string) {
	t.Helper()
	if harness.PerNode(s.Converged(t, via, "web", replicas))[id] > 0 {
		return
	}
	harness.Scale(t, s.API[via], "web", 2*replicas)
	s.Converged(t, via, "web", 2*replicas)
	harness.Scale(t, s.API[via], "web", replicas)
	if harness.PerNode(s.Converged(t, via, "web", replicas))[id] == 0 {
		t.Fatal("the node has no tasks")
	}
}

func cutLeader(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	leader := s.Leader(t, s.Host(1))
	underWrites(t, s, "cut", leader, leader.Cut, leader.Heal)
}

func killedLeader(t *testing.T, s *harness.Site) {
	leader := s.Leader(t, s.Host(1))
	underWrites(t, s, "kill", leader, leader.Daemon().Kill9, func() error {
		harness.StartDaemon(t, leader)
		return nil
	})
}

// underWrites does something to the leader while clients write through the
// other managers, and looks whether one of them noticed.
func underWrites(t *testing.T, s *harness.Site, prefix string, leader *lab.Host, harm, heal func() error) {
	t.Helper()
	survivors := harness.Others(s.Hosts()[:3], leader)
	var apis []*client.Client
	for _, h := range survivors {
		apis = append(apis, s.API[h], s.API[h])
	}
	w := harness.StartWriters(t.Context(), prefix, apis...)
	harness.Must(t, w.Await(t.Context(), 50))
	harness.Must(t, harm())
	harness.Must(t, w.Await(t.Context(), 50))
	t.Logf("longest time without an acknowledgement: %v, %d writes", w.Stop(), len(w.Acked))
	w.Verify(t, s.API[survivors[0]])
	harness.Must(t, heal())
	s.AwaitReady(t, survivors[0], 5)
	s.AwaitReady(t, leader, 5) // the others may not have missed it, and it still starts
	w.Verify(t, s.API[leader])
	for name := range w.Acked {
		harness.Must(t, s.API[leader].ServiceRemove(t.Context(), name))
	}
	s.Converged(t, survivors[0], "web", replicas)
}

func removedNode(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	via, h := s.Host(1), s.Host(5)
	id := s.NodeID(t, h)
	ensureTasks(t, s, via, id)
	harness.Must(t, h.Daemon().Kill9())
	s.AwaitDown(t, via, h)
	harness.Shoal(t, via, "node", "rm", "--force", id)
	rest := harness.Others(s.Hosts(), h)
	harness.Converged(t, s.API[via], "web", replicas, func() ([]string, error) { return s.Running(t, "web", rest...) })
	harness.StartDaemon(t, h)
	harness.WaitFor(t, "h5 to know that it is not wanted", func() (string, bool) {
		info, err := s.API[h].Info(t.Context())
		return fmt.Sprint(info.Swarm.LocalNodeState, info.Swarm.Error, err), info.Swarm.Error != ""
	})
	harness.Shoal(t, h, "leave")
	if left, err := s.Running(t, "web", h); len(left) > 0 || err != nil {
		t.Errorf("leave left %d containers, err %v", len(left), err)
	}
	harness.Shoal(t, h, "join", "--token", harness.Shoal(t, via, "join-token", "-q", "worker"), "--advertise-addr", h.Addr, via.Addr+":2377")
	s.AwaitReady(t, via, 5)
	if s.NodeID(t, h) == id {
		t.Error("the node has the identity that was removed")
	}
	s.Converged(t, via, "web", replicas)
}

func allDaemons(t *testing.T, s *harness.Site) {
	via := s.Host(2)
	before, err := s.API[via].ServiceList(t.Context(), swarm.ServiceListOptions{})
	harness.Must(t, err)
	// It does not matter how long this takes: no node is missed until there is a leader again.
	check := undisturbed(t, s, via)
	for _, h := range s.Hosts() {
		harness.Must(t, h.Daemon().Kill9())
	}
	for _, h := range slices.Backward(s.Hosts()) {
		harness.StartDaemon(t, h)
	}
	s.AwaitReady(t, via, 5)
	check()
	after, err := s.API[via].ServiceList(t.Context(), swarm.ServiceListOptions{})
	if diff := cmp.Diff(before, after); diff != "" || err != nil {
		t.Errorf("err %v, services (-before +after):\n%s", err, diff)
	}
}

func powerCut(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	h := s.Host(1)
	harness.Must(t, h.PowerOff())
	harness.Must(t, h.PowerOn(t.Context()))
	harness.Must(t, h.StartEngine(t.Context()))
	harness.StartDaemon(t, h)
	s.AwaitReady(t, s.Host(2), 5)
	s.Converged(t, h, "web", replicas)
}
