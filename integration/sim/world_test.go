package sim

import (
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/internal/net/pki"
)

var errNoLeader = errors.New("no manager leads")

// garbage is how many bytes may gather before they are collected.
const garbage = 128 << 20

// world is a cluster and all that can happen to it. It lives in one bubble.
type world struct {
	net     *links
	hosts   map[string]*host
	workers map[string]*worker
	users   *users
	referee *referee
	steps   int
	ails    sync.WaitGroup // see trouble
	watcher *watcher       // nil: nobody follows the events
	huge    []byte         // a line that no manager takes, once a worker has sent it: see lie

	mu    sync.Mutex
	err   *breach          // the first rule that was broken
	notes []string         // the last things that were logged
	all   *strings.Builder // everything that was logged; nil: nobody asks for it
	began time.Time

	reporting sync.Map // names of the machines that report usage
}

func newWorld(seed uint64) *world {
	w := &world{net: newLinks(seed), hosts: map[string]*host{}, workers: map[string]*worker{}, began: time.Now()}
	w.referee, w.users = newReferee(w), newUsers(w)
	if os.Getenv("SIM_LOG") != "" {
		w.all = &strings.Builder{}
	}
	return w
}

// play lets a script happen to a new cluster, and returns what went wrong. Call
// it in a bubble.
func play(seed uint64, n size, s script) *breach {
	w := newWorld(seed)
	defer w.end()
	w.watcher = &watcher{world: w, last: w.began}
	if err := w.form(n); err != nil {
		w.broken("form the cluster: %v", err)
		return w.broke()
	}
	defer w.watcher.start()()
	table := acts()
	for _, e := range s {
		time.Sleep(e.after) // virtual
		w.note("--- %s", e)
		table[e.verb].do(w, e.args)
		synctest.Wait()
		w.step()
		if b := w.broke(); b != nil {
			return b
		}
	}
	w.calm()
	return w.broke()
}

// step holds the rules against what has changed, and collects garbage if nobody else
// does: where that happens at its own times, a run is not the same twice.
func (w *world) step() {
	w.referee.step()
	if w.steps++; w.steps%64 != 0 || os.Getenv("GOGC") != "off" {
		return
	}
	var m runtime.MemStats
	if runtime.ReadMemStats(&m); m.HeapAlloc > garbage {
		synctest.Wait() // so that nobody is interrupted
		runtime.GC()
	}
}

// form starts the managers and lets the workers join.
func (w *world) form(n size) error {
	if err := w.found("m1"); err != nil {
		return err
	}
	if !w.until(time.Minute, func() bool { return w.leader() != nil && w.leader().mgr.View().Cluster() != nil }) {
		return errNoLeader
	}
	for i := 2; i <= n.managers; i++ {
		name := fmt.Sprint("m", i)
		j, err := w.join(name, swarm.NodeRoleManager)
		if err != nil {
			return err
		}
		if err := w.appoint(name, j, nil); err != nil {
			return err
		}
	}
	if err := w.hire(n.workers); err != nil {
		return err
	}
	votes := n.managers
	if votes > 2 && votes%2 == 0 {
		votes-- // one stands by
	}
	if !w.until(time.Minute, func() bool { return w.voters() == votes && w.ready() == len(w.workers) }) {
		return fmt.Errorf("%d of %d managers vote, %d of %d nodes are ready", w.voters(), votes, w.ready(), len(w.workers))
	}
	return nil
}

// hire lets workers join, some at a time.
func (w *world) hire(n int) error {
	var g errgroup.Group
	g.SetLimit(64)
	all := make([]*worker, n)
	for i := range all {
		g.Go(func() error {
			name := fmt.Sprint("w", i+1)
			j, err := w.join(name, swarm.NodeRoleWorker)
			all[i] = w.newWorker(name, j)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, x := range all {
		w.workers[x.name] = x
		x.start()
	}
	return nil
}

// enlist lets a machine whose node was removed join again, empty and as a new node.
// Without that, nobody would be left at the end of a long script.
func (w *world) enlist(name string) {
	old := w.workers[name]
	if w.referee.view.Node(old.id) != nil {
		return
	}
	if old.next == nil {
		keyPEM, csrPEM, err := pki.NewKeyAndCSR()
		if err != nil {
			w.broken("make a key: %v", err)
			return
		}
		old.next = &key{keyPEM, csrPEM}
	}
	j, err := w.joinWith(*old.next, name, swarm.NodeRoleWorker)
	if err != nil {
		return // there is no leader, or its answer was lost; it may ask again
	}
	old.stop(true)
	w.workers[name] = w.newWorker(name, j)
	w.workers[name].start()
}

func (w *world) voters() int {
	l := w.leader()
	if l == nil {
		return 0
	}
	voters, _ := l.mgr.Count()
	return voters
}

func (w *world) ready() (n int) {
	if l := w.leader(); l != nil {
		for node := range l.mgr.View().Nodes() {
			if node.Status.State == swarm.NodeStateReady && w.workers[node.Description.Hostname] != nil {
				n++
			}
		}
	}
	return n
}

// until waits for a condition for at most d of virtual time.
func (w *world) until(d time.Duration, cond func() bool) bool {
	for end := time.Now().Add(d); ; {
		synctest.Wait()
		if cond() {
			return true
		}
		if time.Now().After(end) || w.broke() != nil {
			return false
		}
		time.Sleep(100 * time.Millisecond) // virtual
		w.step()
	}
}

// end stops everything, so that the bubble can end. Users finish before: one of
// them may be about to start a machine.
func (w *world) end() {
	w.ails.Wait()
	w.net.heal()
	w.users.wait()
	var g sync.WaitGroup
	for _, x := range w.workers {
		g.Go(func() { x.stop(false) })
	}
	g.Wait()
	for _, h := range w.hosts {
		g.Go(func() { h.hush(); h.crash() })
	}
	g.Wait()
	if w.all != nil { // at the end, as what is written on the way may change that
		fmt.Fprint(os.Stderr, w.all)
	}
}

// broken notes that a rule was broken. The first one counts.
func (w *world) broken(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = &breach{fmt.Sprintf(format, args...), strings.Join(w.notes, "\n")}
	}
}

func (w *world) broke() *breach {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// breach is a broken rule, and what was logged before.
type breach struct{ what, notes string }

// rule is the part of a breach that a shorter script must have as well: "I5".
func (b *breach) rule() string {
	rule, _, _ := strings.Cut(b.what, ":")
	return rule
}

// note keeps the last lines that were logged, to be shown with what breaks.
func (w *world) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := fmt.Sprintf("%10.3f ", time.Since(w.began).Seconds()) + fmt.Sprintf(format, args...)
	if w.notes = append(w.notes, text); len(w.notes) > 400 {
		w.notes = w.notes[len(w.notes)-300:]
	}
	if w.all != nil {
		fmt.Fprintln(w.all, text)
	}
}

// addr is the address of a machine's listener: m3 has 10.0.0.3, w300 10.1.1.44.
func (w *world) addr(name string) string {
	n, _ := strconv.Atoi(name[1:]) // names are made here
	kind := 0
	if name[0] == 'w' {
		kind = 1
	}
	return fmt.Sprintf("10.%d.%d.%d:2377", kind, n/256, n%256)
}

// machineAt is the machine with an address.
func (w *world) machineAt(addr string) string {
	var kind, high, low, port int
	if _, err := fmt.Sscanf(addr, "10.%d.%d.%d:%d", &kind, &high, &low, &port); err != nil {
		return ""
	}
	return fmt.Sprint([]string{"m", "w"}[kind], high*256+low)
}

// managerFor picks the manager for a worker's nth try: all in turn, as the real one
// does.
func (w *world) managerFor(worker string, try int) (*host, *life) {
	hash := fnv.New32()
	fmt.Fprint(hash, worker)
	h := w.hosts[fmt.Sprint("m", 1+(int(hash.Sum32())+try)%len(w.hosts))]
	if there, _ := w.net.open(worker, h.name); !there {
		return nil, nil
	}
	return h, h.now()
}

// reachesLeader reports whether a manager can pass on what it hears.
func (w *world) reachesLeader(manager string) bool {
	open, _ := w.net.open(manager, w.referee.leading())
	return open
}
