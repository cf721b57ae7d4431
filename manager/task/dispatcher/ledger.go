package dispatcher

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/wakeup"
	"shoal/raftstore/state"
)

const (
	// The storm brake: when more than brakePercent of the nodes, and at least
	// brakeNodes, vanish within brakeWindow, the fault is more likely on the
	// managers' side, and moving all that work would do more harm than waiting.
	// brakeNodes is 3 so that small clusters still survive one or two losses.
	brakePercent = 30
	brakeNodes   = 3
	brakeWindow  = time.Minute
	// suspectAfter is the silence after which a node counts as vanishing. It is
	// well below DownAfterDead, so that the first nodes of a storm are not
	// declared down before its size shows.
	suspectAfter = 4 * Heartbeat
	// awaitFor is the silence for which a task that leaves waits for a node: until
	// it would be down, but for the brake. A node that is merely slow goes on
	// sending. It is below the time after which a worker stops such a task anyway.
	awaitFor = DownAfter + time.Second
)

// ledger is what the leader has heard of each node in its term. A new leader
// starts with an empty one: everybody gets the full grace period again. It has
// no clock; callers tell it the time.
type ledger struct {
	applied chan struct{} // 1: some node has more in effect

	mu    sync.Mutex
	since time.Time // no node counts as silent from before this
	words map[string]word
	lost  map[string]time.Time // nodes declared down in this term, and when
	found map[string]time.Time // see Dispatcher.Found
}

// word is the last sign of life of a node.
type word struct {
	boot, manager string
	at            time.Time
	grace         time.Duration // for how long after a Heartbeat silence is no sign yet
	open          bool          // its session has not been closed
	applied       uint64        // the index that this boot has in effect
	busy          []string      // see assignment.Up.Busy
	// knocked is when another boot was refused because this one may be alive. Where
	// that is the node itself, back with another address, it is not silent.
	knocked time.Time
	hostAt  time.Time // when the host last responded during a restart
}

func newLedger(now time.Time) *ledger {
	return &ledger{applied: make(chan struct{}, 1), since: now, words: map[string]word{}, lost: map[string]time.Time{}, found: map[string]time.Time{}}
}

// excuse starts the grace period of all nodes anew: the leader itself did not
// run, so it cannot tell who was silent.
func (l *ledger) excuse(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.After(l.since) {
		l.since = now
	}
}

// heard is what a batch means for the nodes.
type heard struct {
	refused []Refusal
	opened  []Opened // granted
	revived []string // alive, but not ready by the state
}

// hear notes the signs of life in a batch.
func (l *ledger) hear(v *state.View, b Batch, now time.Time) (h heard) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Sessions that ended come first: the next one may be that of a restarted
	// daemon.
	for _, g := range b.Gone {
		if w, ok := l.words[g.NodeID]; ok && w.boot == g.Boot && w.manager == b.ManagerID {
			w.open = false
			l.words[g.NodeID] = w
		}
	}
	h.opened, h.refused = l.openedLocked(v, b, now)
	for _, a := range b.Alive {
		node := v.Node(a.NodeID)
		if refusal, ok := l.refuseLocked(node, a.NodeID, a.Boot, now); ok {
			if refusal.Clone && a.Age >= cloneWindow+a.Grace {
				refusal.Clone, refusal.Reason = false, "node daemon restarted"
			}
			h.refused = append(h.refused, refusal)
			continue
		}
		l.aliveLocked(a, b.ManagerID, now.Add(-a.Age))
		// An old word of a node that has been declared down is no return.
		// A ready node has a message only while it is unreachable: see planBraked.
		if status := node.Status; a.Age < suspectAfter+a.Grace && (status.State != swarm.NodeStateReady || status.Message != "") {
			h.revived = append(h.revived, a.NodeID)
		}
	}
	for _, a := range b.Applied {
		l.applyLocked(a)
	}
	return h
}

// openedLocked decides about sessions that nodes want.
func (l *ledger) openedLocked(v *state.View, b Batch, now time.Time) (granted []Opened, refused []Refusal) {
	for _, o := range b.Opened {
		if refusal, ok := l.refuseLocked(v.Node(o.NodeID), o.NodeID, o.Boot, now); ok {
			if w, known := l.words[o.NodeID]; known && refusal.Clone {
				w.knocked = now
				l.words[o.NodeID] = w
			}
			refused = append(refused, refusal)
			continue
		}
		l.words[o.NodeID] = word{boot: o.Boot, manager: b.ManagerID, at: now, open: true}
		granted = append(granted, o)
	}
	return granted, refused
}

func (l *ledger) aliveLocked(a Alive, manager string, at time.Time) {
	old := l.words[a.NodeID]
	if !at.After(old.at) {
		return
	}
	next := word{boot: a.Boot, manager: manager, at: at, grace: a.Grace, open: true}
	if old.boot == a.Boot {
		next.applied = old.applied
		next.busy = old.busy
	}
	l.words[a.NodeID] = next
}

// applyLocked notes what a node has in effect. What an earlier boot had does
// not count: the next one may have started from less.
func (l *ledger) applyLocked(a Applied) {
	w, known := l.words[a.NodeID]
	isRepeated := a.Index == w.applied && slices.Equal(a.busyTasks(), w.busy)
	if known && w.boot != a.Boot || a.Index < w.applied || isRepeated {
		return
	}
	w.boot, w.applied = a.Boot, a.Index
	w.busy = a.busyTasks()
	l.words[a.NodeID] = w
	wakeup.Send(l.applied)
}

// awaits reports whether any of these nodes is there and does not have an index
// in effect yet, and which of them are not waited for because they are silent.
func (l *ledger) awaits(nodes []*state.Node, index uint64, now time.Time) (waits bool, silent []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range nodes {
		switch {
		case l.words[n.ID].applied >= index:
		case now.Sub(l.lastLocked(n, now)) < awaitFor:
			return true, nil
		default:
			silent = append(silent, n.ID)
		}
	}
	return false, silent
}

// busyTasks returns the tasks on which the proxy of a node that is not down has open requests.
func (l *ledger) busyTasks(v *state.View) ids {
	l.mu.Lock()
	defer l.mu.Unlock()
	busy := ids{}
	for nodeID, w := range l.words {
		for _, id := range w.busy {
			busy[id] = busy[id] || up(v.Node(nodeID))
		}
	}
	return busy
}

func (l *ledger) refuseLocked(n *state.Node, nodeID, boot string, now time.Time) (Refusal, bool) {
	if n == nil {
		reason := fmt.Sprintf("node %s was removed from the cluster or never joined it", nodeID)
		return Refusal{NodeID: nodeID, Boot: boot, Reason: reason}, true
	}
	w := l.words[nodeID]
	if w.open && w.boot != boot && now.Sub(w.at) < cloneWindow+w.grace {
		reason := fmt.Sprintf("another daemon is running with the identity of node %s: do not start a copy of its state directory", nodeID)
		return Refusal{NodeID: nodeID, Boot: boot, Clone: true, Reason: reason}, true
	}
	return Refusal{}, false
}

// verdict is what silence means at one moment.
type verdict struct {
	down   []string // to be declared down
	absent []string // likewise, but they have never been there
	braked []string // would be, but for the brake
	lost   int      // nodes that have vanished within brakeWindow
	nodes  int      // nodes that lost is measured against

	restarting []string // would be down, but for RestartGrace
	awaited    []string // would be down, but for a longer setting than DownAfter
}

// judge says which nodes have been silent for too long. dead is what gossip
// says; it is asked only about nodes whose silence leaves it a say.
func (l *ledger) judge(v *state.View, now time.Time, dead func(string) bool) (j verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := range v.Nodes() {
		if n.Status.State == swarm.NodeStateDown {
			if at, ok := l.lost[n.ID]; ok && now.Sub(at) < brakeWindow {
				j.lost++
				j.nodes++
			}
			continue
		}
		silence := now.Sub(l.lastLocked(n, now)) - l.words[n.ID].grace
		overdue := overdue(silence, n.ID, dead)
		isAwaited := silence >= suspectAfter && isWithinSetting(v, n, silence)
		if n.Status.State != swarm.NodeStateReady {
			// It has joined and not been ready yet, so it cannot vanish.
			if overdue && !isAwaited {
				j.absent = append(j.absent, n.ID)
			}
			continue
		}
		j.nodes++
		if l.restartingLocked(n, silence, now) {
			if overdue {
				j.restarting = append(j.restarting, n.ID)
			}
			continue
		}
		if isAwaited {
			if overdue {
				j.awaited = append(j.awaited, n.ID)
			}
			// Shortly before its time is up, it counts for the brake like any other.
			if v.DownAfter(n)-silence <= DownAfter-suspectAfter {
				j.lost++
			}
			continue
		}
		if silence >= suspectAfter {
			j.lost++
		}
		if overdue {
			j.down = append(j.down, n.ID)
		}
	}
	return j.withBrake()
}

// isWithinSetting reports whether the node or the cluster allows more than DownAfter, and more than this silence.
func isWithinSetting(v *state.View, n *state.Node, silence time.Duration) bool {
	return v.DownAfter(n) > max(DownAfter, silence)
}

// withBrake spares the overdue nodes if too many were lost.
func (j verdict) withBrake() verdict {
	if j.lost >= brakeNodes && j.lost*100 > brakePercent*j.nodes {
		j.braked, j.down = j.down, nil
	}
	return j
}

// overdue reports whether a silence is too long for a node that lives.
func overdue(silence time.Duration, nodeID string, dead func(string) bool) bool {
	return silence >= DownAfter || silence >= DownAfterDead && dead(nodeID)
}

// lastLocked is when a node was heard from, or got its chance to speak.
func (l *ledger) lastLocked(n *state.Node, now time.Time) time.Time {
	last := l.since
	for _, at := range []time.Time{l.words[n.ID].at, l.words[n.ID].knocked, l.found[n.ID]} {
		if at.After(last) {
			last = at
		}
	}
	// Another leader's clock may have been ahead of ours.
	if n.CreatedAt.After(last) && !n.CreatedAt.After(now) {
		last = n.CreatedAt
	}
	return last
}

// declared notes that these nodes are down by the state now, and forgets what
// does not matter any more.
func (l *ledger) declared(v *state.View, ids []string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		l.lost[id] = now
	}
	for id, at := range l.lost {
		if now.Sub(at) >= brakeWindow {
			delete(l.lost, id)
		}
	}
	for id := range l.words {
		if v.Node(id) == nil {
			delete(l.words, id)
		}
	}
}
