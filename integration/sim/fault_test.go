package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/limit"
)

// faults are what goes wrong beside crashes and cut links: see acts.
func faults() map[string]act {
	return map[string]act{
		"pause": {3, aWord(drawMachine, "1s", "4s", "9s"), func(w *world, a []string) { w.pause(a[0], duration(a[1])) }},
		"reset": {3, drawMachine, func(w *world, a []string) { w.net.reset(a[0]) }},
		"storm": {1, aNumber(nothing, 5), func(w *world, a []string) { w.storm(a[0]) }},
		"skew": {2, aWord(aWorker, "-7m", "-2s", "3s", "9m"), func(w *world, a []string) {
			w.workers[a[0]].err(func(f *flaws) { f.skew = duration(a[1]) })
		}},
		"stutter": {2, aWorker, func(w *world, a []string) { w.workers[a[0]].err(func(f *flaws) { f.twice = true }) }},
		"lie":     {5, drawLie, func(w *world, a []string) { w.workers[a[0]].lie(a[1]) }},
	}
}

func duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		panic(err) // scripts say what is drawn above
	}
	return d
}

// trouble is what goes wrong for a while by itself, and ends before all is well.
func (w *world) trouble(f func()) { w.ails.Go(f) }

// pause has a machine stand still. Only what it has to do with others can: there is one
// clock in a bubble, and its own timers go on.
func (w *world) pause(machine string, d time.Duration) {
	w.trouble(func() {
		w.net.set(true, [2]string{machine, ""})
		time.Sleep(d) // virtual
		w.net.set(false, [2]string{machine, ""})
	})
}

// storm cuts one leader after the other off, each until there is another one.
func (w *world) storm(times string) {
	n, _ := strconv.Atoi(times) // drawn above
	w.trouble(func() {
		for range n + 1 {
			old := w.referee.leading()
			w.net.set(true, [2]string{old, ""})
			for wait := 0; wait < 30 && w.referee.leading() == old; wait++ {
				time.Sleep(100 * time.Millisecond) // virtual
			}
			w.net.set(false, [2]string{old, ""})
		}
	})
}

// reset breaks all connections of a machine that runs on. Whoever cannot know whether he
// was heard says it again: that is how messages come twice.
func (n *links) reset(machine string) {
	n.mu.Lock()
	var open []*conn
	for c := range n.conns {
		if c.out.from == machine {
			open = append(open, c)
		}
	}
	n.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
}

// flaws are what is wrong with a worker.
type flaws struct {
	skew  time.Duration // of its clock
	twice bool          // it says everything twice
}

func (w *worker) err(change func(*flaws)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.flaws)
}

// utter sends the manager a line as the worker's flaws make it.
func (w *worker) utter(up assignment.Up) {
	for i := range up.Statuses {
		up.Statuses[i].Status.At = up.Statuses[i].Status.At.Add(w.flaws.skew)
	}
	w.stream.send(up)
	if w.flaws.twice {
		w.stream.send(up)
	}
}

// lieOf marks a status that is not so. I9 holds it against the node that has the task.
const lieOf = "a lie of "

func drawLie(r *rand.Rand, n size) []string {
	// A huge line is dear: one in many.
	return aWord(aWorker, "others", "others", "others", "back", "back", "dead", "dead", "unknown", "garbage", "ahead", "hello", []string{"garbage", "huge"}[r.IntN(2)])(r, n)
}

// lie has a worker say what is not so, beside what it says otherwise.
func (w *worker) lie(how string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stream == nil {
		return
	}
	up := assignment.Up{}
	say := func(id string, s taskstate.State) {
		if own := w.tasks[id]; own != nil && s.Terminal() {
			own.misreported = true
		}
		up.Statuses = append(up.Statuses, assignment.StatusUpdate{TaskID: id, Status: taskstate.Status{State: s, At: time.Now(), Err: lieOf + w.name}})
	}
	switch how {
	case "others": // of all tasks that other machines have had
		for _, id := range w.world.referee.notOf(w.name) {
			say(id, taskstate.Failed)
		}
	case "back", "dead":
		for id := range w.tasks {
			say(id, map[string]taskstate.State{"back": taskstate.Preparing, "dead": taskstate.Failed}[how])
		}
	case "unknown":
		say("nobody", taskstate.Running)
		say("", taskstate.Running)
	case "ahead":
		up.Applied = 1 << 60
	case "hello":
		up.Hello = &assignment.Hello{Version: assignment.Version, Capabilities: assignment.Capabilities(), Boot: "another", Index: 1 << 60}
	case "garbage":
		_, _ = w.stream.Write([]byte("{\"statuses\":[{\x00\n\n{}}\n")) // as in send
		return
	case "huge":
		if w.world.huge == nil {
			w.world.huge = []byte(`{"seq":` + strings.Repeat(" ", limit.SessionLine) + "1}\n")
		}
		_, _ = w.stream.give(w.world.huge)
		return
	}
	w.stream.send(up)
}

// notOf are tasks that other machines have had.
func (r *referee) notOf(machine string) (list []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, on := range r.tasks {
		if on != machine && len(list) < 50 {
			list = append(list, id)
		}
	}
	return list
}

// deny is I9 for the status of a task that a node has: no other machine speaks for it.
func deny(id, text, node string) error {
	if liar, lies := strings.CutPrefix(text, lieOf); lies && liar != node {
		return fmt.Errorf("I9: %s speaks for task %s of %s", liar, id, node)
	}
	return nil
}
