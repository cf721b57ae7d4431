package sim

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
)

// campaign is a count for make test, and the one of the goal where SHOAL_CHAOS is
// set and nothing else is asked for.
func campaign(t testing.TB, name string, small, goal int) int {
	if os.Getenv("SHOAL_CHAOS") != "" {
		small = goal
	}
	return number(t, name, small)
}

// with forms a cluster in a bubble of its own and lets f work with it.
func with(t *testing.T, n size, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		defer w.end()
		if err := w.form(n); err != nil {
			t.Fatalf("form the cluster: %v", err)
		}
		f(t, w)
		if b := w.broke(); b != nil {
			t.Errorf("%s\n%s", b.what, b.notes)
		}
	})
}

// fill has services run so many tasks, and waits until all have come so far.
func (w *world) fill(services, tasks int, to taskstate.State) error {
	for i := range services {
		w.users.create(fmt.Sprint("s", i+1), imageGood, strconv.Itoa(tasks/services), "small")
	}
	w.users.wait()
	there := 0
	if !w.until(10*time.Minute, func() bool { there = w.reached(to); return there >= tasks }) {
		return fmt.Errorf("%d of %d tasks are %s", there, tasks, to)
	}
	return nil
}

// reached counts the tasks that should run and have come so far on nodes that are up.
func (w *world) reached(to taskstate.State) (n int) {
	v := w.referee.view
	up := map[string]bool{}
	for node := range v.Nodes() {
		up[node.ID] = node.Status.State == swarm.NodeStateReady
	}
	for t := range v.Tasks() {
		if t.Desired <= taskstate.Running && t.Status.State >= to && !t.Status.State.Terminal() && up[t.NodeID] {
			n++
		}
	}
	return n
}

// created counts the tasks that there have ever been.
func (w *world) created() int {
	w.referee.step()
	return w.referee.books.created
}

// A fifth of all nodes is lost at once: their tasks run elsewhere within 30 s. Where
// almost a third is away for 5 s, nothing moves.
func TestLostFifth(t *testing.T) {
	n := size{managers: 3, workers: campaign(t, "SIM_WORKERS", 40, 5000)}
	tasks := 2 * n.workers
	with(t, n, func(t *testing.T, w *world) {
		if err := w.fill(10, tasks, taskstate.Running); err != nil {
			t.Fatal(err)
		}
		before := w.created()
		some := func(percent int) (links [][2]string) {
			for i := range n.workers * percent / 100 {
				links = append(links, [2]string{fmt.Sprint("w", i+1), ""})
			}
			return links
		}
		for range 3 {
			w.net.set(true, some(30)...)
			w.until(5*time.Second, func() bool { return false })
			w.net.set(false, some(30)...)
			w.until(20*time.Second, func() bool { return false })
		}
		if moved := w.created() - before; moved > 0 {
			t.Errorf("%d tasks moved because of pauses of 5 s", moved)
		}
		w.until(time.Minute, func() bool { return false }) // the storm is forgotten
		began := time.Now()
		w.net.set(true, some(20)...)
		w.until(10*time.Second, func() bool { return w.ready() <= len(w.workers)-n.workers/5 })
		noticed := time.Since(began)
		if !w.until(time.Minute, func() bool { return w.reached(taskstate.Running) >= tasks }) || time.Since(began) > 30*time.Second {
			t.Errorf("%d of %d tasks run %s after the loss", w.reached(taskstate.Running), tasks, time.Since(began))
		}
		t.Logf("%d of %d nodes lost: noticed after %s, all %d tasks run after %s", n.workers/5, n.workers, noticed, tasks, time.Since(began))
	})
}

// However often leadership changes, no node is declared down that is there.
func TestLeaderChanges(t *testing.T) {
	changes := campaign(t, "SIM_CHANGES", 20, 10000)
	with(t, size{managers: 3, workers: number(t, "SIM_WORKERS", 20)}, func(t *testing.T, w *world) {
		began, longest := time.Now(), time.Duration(0)
		for i := range changes {
			old := w.referee.leading()
			lost := time.Now()
			w.net.set(true, [2]string{old, ""})
			if !w.until(10*time.Second, func() bool { return w.referee.leading() != old }) {
				t.Fatalf("change %d: no other leader than %s", i, old)
			}
			longest = max(longest, time.Since(lost))
			w.net.heal()
			w.until(time.Duration(i%4)*time.Second, func() bool { return false })
		}
		if downs := w.referee.downs(); downs > 0 {
			t.Errorf("%d nodes were declared down", downs)
		}
		t.Logf("%d changes of the leader in %s, the longest took %s", changes, time.Since(began).Round(time.Second), longest)
	})
}

// From nothing to all tasks with a node, through the real loops and three managers.
func TestEveryTask(t *testing.T) {
	tasks := campaign(t, "SIM_TASKS", 2000, 200000)
	n := size{managers: 3, workers: campaign(t, "SIM_WORKERS", 20, 1000)}
	with(t, n, func(t *testing.T, w *world) {
		began, used := time.Now(), cpu(t)
		if err := w.fill(min(40, tasks/100), tasks, taskstate.Assigned); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d tasks have a node after %s of virtual time and %s of CPU", tasks, time.Since(began), cpu(t)-used)
	})
}

// An idle cluster writes nothing, and costs little.
func TestHeartbeats(t *testing.T) {
	n := size{managers: 3, workers: campaign(t, "SIM_WORKERS", 50, 10000)}
	with(t, n, func(t *testing.T, w *world) {
		w.until(time.Minute, func() bool { return false })
		index, used := w.referee.view.Index(), cpu(t)
		time.Sleep(time.Minute)
		used = cpu(t) - used
		w.referee.step()
		if written := w.referee.view.Index() - index; written > 2 {
			t.Errorf("%d updates in a minute in which nothing happened", written)
		}
		t.Logf("%d workers, simulated ends included: %.1f %% of a core", n.workers, 100*used.Seconds()/60)
	})
}

// cpu is what this process has used so far.
func cpu(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
