package sim

import (
	"context"
	"encoding/json"
	"strconv"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

const (
	patience  = 2500 * time.Millisecond // as worker/session has it
	heartbeat = time.Second
	retry     = 250 * time.Millisecond
)

// worker is a simulated node. It speaks the protocol of sessions; in place of
// containers it has states that follow each other.
type worker struct {
	world *world
	name  string
	*joined
	next *key // with which it asks to join again

	mu     sync.Mutex
	cancel context.CancelFunc // nil: the machine is off
	ended  chan struct{}
	boots  int
	mood   mood
	flaws  flaws
	tasks  map[string]*job
	spoke  time.Time // last reached a manager that reaches the leader
	silent []pause   // the last times in which it did not

	// Of the daemon's goroutine.
	stream   *session
	heard    time.Time // last line of the manager
	spokeAt  time.Time
	retryAt  time.Time
	tries    int // sessions that it has asked for
	index    uint64
	applied  uint64
	specs    map[string]assignment.Spec
	values   map[string]bool
	known    assignment.Known // of the others: see follows
	unsent   map[string]taskstate.Status
	inFlight map[string]taskstate.Status
	seq      uint64
}

func (w *world) newWorker(name string, j *joined) *worker {
	return &worker{world: w, name: name, joined: j, tasks: map[string]*job{}}
}

// start starts the daemon, unless it runs. What the machine ran has ended if it was off.
func (w *worker) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel, w.ended = cancel, make(chan struct{})
	w.boots++
	w.stream, w.retryAt, w.index, w.applied, w.seq = nil, time.Time{}, 0, 0, 0
	w.values, w.unsent, w.inFlight = map[string]bool{}, map[string]taskstate.Status{}, nil
	for id, r := range w.tasks { // it cannot know what was written down of them
		w.unsent[id] = r.Status
	}
	go func(ended chan struct{}) {
		defer close(ended)
		w.live(ctx)
	}(w.ended)
}

// stop ends the daemon. If the machine loses power, so do its containers.
func (w *worker) stop(power bool) {
	w.mu.Lock()
	cancel, ended := w.cancel, w.ended
	w.cancel = nil
	w.mu.Unlock()
	if cancel == nil {
		return
	}
	cancel()
	<-ended
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.tasks {
		if power && r.Status.State >= taskstate.Preparing && !r.Status.State.Terminal() {
			r.lost = true
		}
	}
}

// live is the daemon: one loop that looks at everything when anything happens.
func (w *worker) live(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		next, healed := w.look(time.Now())
		timer.Reset(next)
		var woken <-chan struct{}
		if w.stream != nil {
			woken = w.stream.in.woken
		}
		select {
		case <-timer.C:
		case <-healed:
		case <-woken:
		case <-ctx.Done():
			if w.stream != nil {
				w.stream.Close()
			}
			return
		}
	}
}

// look does what is due, and says when the next thing is.
func (w *worker) look(now time.Time) (next time.Duration, healed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next = heartbeat
	sooner := func(d time.Duration) { next = min(next, max(d, 0)) }
	if w.stream != nil {
		var wait time.Duration
		var lines []line
		lines, wait, healed = w.stream.in.take()
		if wait > 0 {
			sooner(wait)
		}
		over := false
		for _, l := range lines {
			if over = l.data == nil; !over {
				w.heard = now
				w.hear(l.data, now)
			}
		}
		w.judgeSession(now, over)
	}
	if w.stream == nil {
		if !now.Before(w.retryAt) {
			w.connect(now)
		}
		sooner(w.retryAt.Sub(now))
	}
	for id, r := range w.tasks {
		if r.step(now, w.mood) {
			w.unsent[id] = r.Status
			w.world.referee.ran(w, r)
		}
		if !r.due.IsZero() {
			sooner(r.due.Sub(now))
		}
	}
	w.say(now)
	return next, healed
}

// judgeSession gives up a session that is over, or on which nothing is heard.
func (w *worker) judgeSession(now time.Time, over bool) {
	if !over && now.Sub(w.heard) < patience {
		return
	}
	w.stream.Close()
	w.stream, w.retryAt = nil, now.Add(retry)
	for id, s := range w.inFlight {
		if _, newer := w.unsent[id]; !newer {
			w.unsent[id] = s
		}
	}
	w.inFlight = nil
}

// connect begins a session with the next manager.
func (w *worker) connect(now time.Time) {
	w.retryAt = now.Add(retry)
	w.tries++
	h, l := w.world.managerFor(w.name, w.tries)
	if l == nil {
		return
	}
	w.heard, w.specs, w.seq = now, map[string]assignment.Spec{}, 0
	w.stream = w.world.net.session(l, h.name, w.name, w.session, func() { w.reached(h.name) })
	hello := &assignment.Hello{
		Peers: w.known.PeersSum(), Capabilities: assignment.Capabilities(),
		Version: assignment.Version, Boot: w.name + "-" + strconv.Itoa(w.boots), Addr: w.world.addr(w.name), Index: w.index, Description: describe(w.name),
	}
	for id := range w.tasks {
		hello.Managed = append(hello.Managed, id)
	}
	for id := range w.values {
		hello.Values = append(hello.Values, id)
	}
	w.stream.send(assignment.Up{Hello: hello})
	w.spokeAt = now
}

func describe(name string) swarm.NodeDescription {
	return swarm.NodeDescription{
		Hostname: name, Platform: swarm.Platform{OS: "linux", Architecture: "x86_64"},
		Resources: swarm.Resources{NanoCPUs: 4e9, MemoryBytes: 8 << 30}, Engine: swarm.EngineDescription{EngineVersion: "28.0.0"},
	}
}

// reached notes that a manager has heard this worker, if the leader can know.
func (w *worker) reached(manager string) {
	if !w.world.reachesLeader(manager) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); now.Sub(w.spoke) > 2*heartbeat {
		w.silent = append(w.silent[max(0, len(w.silent)-9):], pause{w.spoke, now})
	}
	w.spoke = time.Now()
}

// pause is a time in which nothing was heard of a worker.
type pause struct{ from, to time.Time }

// silence is for how long nothing had been heard of the worker at some moment, or
// a little before it: the leader may not know of its return yet.
func (w *worker) silence(at time.Time, before time.Duration) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range append(w.silent, pause{w.spoke, time.Now()}) {
		if !at.Before(p.from) && !p.to.Before(at.Add(-before)) {
			longest = max(longest, at.Sub(p.from))
		}
	}
	return longest
}

// say sends what there is to report, or a sign of life.
func (w *worker) say(now time.Time) {
	if w.stream == nil {
		return
	}
	up := assignment.Up{}
	if len(w.unsent) > 0 && w.inFlight == nil {
		w.seq++
		up.Seq = w.seq
		for id, s := range w.unsent {
			up.Statuses = append(up.Statuses, assignment.StatusUpdate{TaskID: id, Status: s})
		}
		w.inFlight, w.unsent = w.unsent, map[string]taskstate.Status{}
	}
	if w.index > w.applied {
		w.applied = w.index
		up.Applied = w.applied
	}
	if up.Seq == 0 && up.Applied == 0 && now.Sub(w.spokeAt) < heartbeat {
		return
	}
	up.Applied = w.applied
	w.spokeAt = now
	w.utter(up)
}

// hear takes in a line of the manager.
func (w *worker) hear(data []byte, now time.Time) {
	var d assignment.Down
	if err := json.Unmarshal(data, &d); err != nil {
		w.world.broken("%s cannot read what its manager says: %v", w.name, err)
		return
	}
	if d.Role != "" {
		w.world.serveAs(w)
	}
	if d.Ack > 0 && d.Ack >= w.seq {
		w.inFlight = nil
	}
	w.index = max(w.index, d.Index)
	for _, s := range d.Specs {
		w.specs[s.ServiceID+strconv.FormatUint(s.Revision, 10)] = s
	}
	if d.Full {
		listed := map[string]bool{}
		for _, t := range d.Tasks {
			listed[t.ID] = true
		}
		for id := range w.tasks {
			if !listed[id] {
				d.Remove = append(d.Remove, id)
			}
		}
	}
	for _, t := range d.Tasks {
		w.assign(t, now)
	}
	for _, id := range d.Remove {
		if r := w.tasks[id]; r != nil {
			delete(w.tasks, id)
			delete(w.unsent, id)
		}
	}
	for _, v := range d.Values {
		w.values[v.ID] = true
	}
	for _, id := range d.Forget {
		delete(w.values, id)
	}
	if err := judgeValues(w.values, w.tasks); err != nil {
		w.world.broken("%v: %s", err, w.name)
	}
	if d.Fabric != nil && follows(w.name) {
		w.known = w.known.With(*d.Fabric)
	}
}

func (w *worker) assign(t assignment.Task, now time.Time) {
	r := w.tasks[t.ID]
	if r == nil {
		r = &job{Task: t, asked: now}
		r.lost = t.Status.State >= taskstate.Preparing && !t.Status.State.Terminal()
		w.tasks[t.ID] = r
	}
	status := r.Status
	if r.Desired != t.Desired {
		r.asked = now
	}
	r.Task, r.Status = t, status
	if s, ok := w.specs[t.ServiceID+strconv.FormatUint(t.Revision, 10)]; ok {
		r.Spec = &s
	}
	r.plan(now, w.mood)
}

// feel changes how the machine treats its tasks.
func (w *worker) feel(m mood) {
	if m == "good" {
		m = good
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mood = m
	for _, r := range w.tasks {
		r.plan(time.Now(), m)
	}
	if w.stream != nil { // so that its loop looks at them
		select {
		case w.stream.in.woken <- struct{}{}:
		default:
		}
	}
}
