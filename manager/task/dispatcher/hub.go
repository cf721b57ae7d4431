package dispatcher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// Why a session ends.
var (
	errStopping = fmt.Errorf("manager is stopping: %w", errdefs.ErrUnavailable)
	errReplaced = errors.New("the node has opened another session")
	errRemoved  = errors.New("the node was removed from the cluster")
	errFenced   = fmt.Errorf("manager cannot reach the leader: %w", errdefs.ErrUnavailable)
	errSilent   = errors.New("worker heartbeat timed out")
)

// hub knows the sessions of this manager and leaves in each one's mail what a
// change of the state means for it. Its work is proportional to the change.
type hub struct {
	mu       sync.Mutex
	serving  bool
	view     *state.View   // what the sessions' mail is complete up to
	moved    chan struct{} // closed when view moves on
	managers []assignment.Manager
	keys     [][]byte
	trust    assignment.Trust
	sessions map[string]*session // by node
	// onNetwork are the sessions whose node is on a cluster network.
	onNetwork map[string]map[*session]bool
	config    assignment.FabricConfig
	peers     *peerList // nil: to be made anew
	proxies   *proxies
	ramp      *ramp
	alive     []Alive // scratch
}

// mail is what a session has to tell its worker.
type mail struct {
	tasks    delta
	ended    []string // tasks that need no secrets and configs any more
	full     bool     // tasks of the whole view instead
	managers bool
	keys     bool
	trust    bool
	role     bool
	logins   bool // the credentials in the specs that were sent are outdated
	ack      uint64
	fabric   fabricMail
}

func newHub() *hub {
	return &hub{sessions: map[string]*session{}, onNetwork: map[string]map[*session]bool{}, moved: make(chan struct{})}
}

func (h *hub) open(v *state.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.serving, h.proxies = true, proxiesOf(v)
	h.view, h.managers, h.keys, h.trust, h.config, h.ramp = v, managersOf(v), keysOf(v), trustOf(v), configOf(v), newRamp(v)
}

// close ends all sessions and takes no more.
func (h *hub) close(cause error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.serving = false
	for _, s := range h.sessions {
		s.end(cause)
	}
}

// shed ends all sessions for now.
func (h *hub) shed(cause error) (ended int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.sessions {
		s.end(cause)
	}
	return len(h.sessions)
}

func (h *hub) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.sessions)
}

// pace is how often the ends of a new session speak.
func (h *hub) pace() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.view == nil {
		return Heartbeat
	}
	return pace(h.view.NodeCount(), len(h.managers))
}

// silence is how long the quietest node has said nothing, beyond what it may.
func (h *hub) silence() (longest time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.sessions {
		longest = max(longest, s.age()-s.grace())
	}
	return longest
}

// pullsWaiting counts the nodes that wait for their turn to pull.
func (h *hub) pullsWaiting() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ramp == nil {
		return 0
	}
	return h.ramp.waiting()
}

// advance moves on to v and tells the sessions concerned.
func (h *hub) advance(v *state.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if v == h.view {
		return
	}
	events, ok := v.Since(h.view.Index())
	h.view = v
	close(h.moved)
	h.moved = make(chan struct{})
	if !ok {
		h.startOverLocked()
		return
	}
	n := newsOf(events)
	for nodeID, d := range n.deltas {
		if s := h.sessions[nodeID]; s != nil {
			s.mail.merge(d)
			s.wakeUp()
		}
	}
	for nodeID, ended := range n.ended {
		if s := h.sessions[nodeID]; s != nil {
			s.mail.ended = append(s.mail.ended, ended...)
			s.wakeUp()
		}
	}
	for nodeID, node := range n.nodes {
		h.nodeLocked(nodeID, node)
	}
	h.fabricLocked(events)
	if slices.ContainsFunc(events, affectsProxies) {
		h.proxiesLocked()
	}
	if slices.ContainsFunc(events, changesLogin) {
		h.loginsLocked()
	}
	h.releaseLocked(h.ramp.advance(v, events))
	if n.cluster {
		h.clusterLocked()
	}
}

// releaseLocked tells the nodes of tasks that they may pull.
func (h *hub) releaseLocked(taskIDs []string) {
	for _, id := range taskIDs {
		t := h.view.Task(id)
		if t == nil {
			continue
		}
		if s := h.sessions[t.NodeID]; s != nil {
			s.mail.merge(delta{id: t})
			s.wakeUp()
		}
	}
}

// startOverLocked is for a view whose way here is not known.
func (h *hub) startOverLocked() {
	h.ramp, h.peers, h.proxies = newRamp(h.view), nil, proxiesOf(h.view)
	for nodeID, s := range h.sessions {
		s.mail.tasks, s.mail.full = nil, true
		h.unwatchLocked(s)
		h.watchLocked(s)
		s.wakeUp()
		h.nodeLocked(nodeID, h.view.Node(nodeID))
	}
	h.clusterLocked()
}

func (h *hub) nodeLocked(nodeID string, n *state.Node) {
	s := h.sessions[nodeID]
	if s == nil {
		return
	}
	if n == nil {
		s.end(errRemoved)
		return
	}
	if role := n.CurrentRole(); role != s.desired {
		s.desired, s.mail.role = role, true
		s.wakeUp()
	}
}

func (h *hub) clusterLocked() {
	managers, keys, trust := managersOf(h.view), keysOf(h.view), trustOf(h.view)
	newManagers := !slices.Equal(managers, h.managers)
	newKeys := !sameKeys(keys, h.keys)
	newTrust := !sameTrust(trust, h.trust)
	h.managers, h.keys, h.trust = managers, keys, trust
	if !newManagers && !newKeys && !newTrust {
		return
	}
	for _, s := range h.sessions {
		s.mail.managers = s.mail.managers || newManagers
		s.mail.keys = s.mail.keys || newKeys
		s.mail.trust = s.mail.trust || newTrust
		s.wakeUp()
	}
}

func (m *mail) merge(d delta) {
	if m.full {
		return // the view will tell
	}
	if m.tasks == nil {
		m.tasks = delta{}
	}
	maps.Copy(m.tasks, d)
}

// attach registers a session once this replica knows its node and is no older
// than what the worker has seen, and what the leader had when it granted the
// session, and puts into its mail what the worker lacks. A session of the same node is replaced. A worker that stays ahead of
// the leader itself has seen a state that is no more, before the cluster was
// restored from a backup: it gets everything.
func (h *hub) attach(ctx context.Context, s *session) error {
	for {
		h.mu.Lock()
		if !h.serving {
			h.mu.Unlock()
			return errStopping
		}
		n := h.view.Node(s.nodeID)
		if n != nil && h.view.Index() >= max(s.hello.Index, s.granted) {
			h.registerLocked(s, n)
			h.mu.Unlock()
			return nil
		}
		moved := h.moved
		h.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			if n != nil && s.d.leading() {
				s.hello.Index, s.granted = 0, 0
				continue
			}
			return fmt.Errorf("manager's state lags behind: %w", errdefs.ErrUnavailable)
		}
	}
}

func (h *hub) registerLocked(s *session, n *state.Node) {
	if old := h.sessions[s.nodeID]; old != nil {
		old.end(errReplaced)
		h.unwatchLocked(old)
	}
	h.sessions[s.nodeID] = s
	s.desired = n.CurrentRole()
	// A session outlives its certificate: this holds at its beginning only, and
	// every later change of the role is told.
	renew := string(s.desired) != s.role
	s.mail = mail{managers: true, keys: true, trust: true, role: renew, full: s.hello.Index == 0}
	if !s.mail.full {
		s.mail.tasks = resume(h.view, s.nodeID, s.hello.Index, s.hello.Managed)
		h.repeatLocked(s)
	}
	h.watchLocked(s)
}

// repeatLocked tells a worker again of the tasks that may pull: that it may, it
// could have missed.
func (h *hub) repeatLocked(s *session) {
	for t := range h.view.TasksOfNode(s.nodeID) {
		if _, waits := h.ramp.tasks[t.ID]; waits && t.Status.State < taskstate.Ready && !h.ramp.held(t.ID) {
			s.mail.tasks[t.ID] = t
		}
	}
}

// detach forgets a session; it reports false if it had been replaced.
func (h *hub) detach(s *session) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sessions[s.nodeID] != s {
		return false
	}
	delete(h.sessions, s.nodeID)
	h.unwatchLocked(s)
	return true
}

// ack tells a worker that its statuses are committed up to seq.
func (h *hub) ack(s *session, seq uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.mail.ack = max(s.mail.ack, seq)
	s.wakeUp()
}

// refuse ends the sessions that the leader does not want.
func (h *hub) refuse(refused []Refusal) (ended []Refusal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range refused {
		if s := h.sessions[r.NodeID]; s != nil && s.hello.Boot == r.Boot {
			s.end(refusedError(r))
			ended = append(ended, r)
		}
	}
	return ended
}

// signs returns the newest sign of life of each session that has given one since the
// last call, or of all, and ends those whose worker would be down by now. The slice is
// valid until the next call.
func (h *hub) signs(all bool) []Alive {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.alive = h.alive[:0]
	for _, s := range h.sessions {
		heard, age := s.heard.Load(), max(0, s.age())
		if all || heard != s.told {
			s.told = heard
			h.alive = append(h.alive, Alive{NodeID: s.nodeID, Boot: s.hello.Boot, Age: age, Grace: s.grace()})
		}
		if age >= DownAfter+s.grace() {
			s.end(errSilent)
		}
	}
	return h.alive
}

// inEffect returns up to which index each worker has its networks in effect.
func (h *hub) inEffect() (list []Applied) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.sessions {
		if a := s.inEffect(); a.Index > 0 {
			list = append(list, a)
		}
	}
	return list
}

// idle reports whether a session has no mail, and up to which index that holds.
func (h *hub) idle(s *session) (index uint64, idle bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.view.Index(), len(s.wake) == 0 // whoever leaves mail wakes the session, under this lock
}

// take empties a session's mail into the next line. The specs that the line
// carries are marked in s.sent and the values in s.shelf, which only the
// session's writer touches.
func (h *hub) take(s *session) assignment.Down {
	h.mu.Lock()
	m, v, on, proxies := s.mail, h.view, s.on, h.proxies
	s.mail = mail{}
	if m.fabric.full {
		if h.peers == nil {
			h.peers = newPeerList(v)
		}
		m.fabric.all = h.peers
	}
	s.all = m.fabric.all
	m.fabric.has, s.hello.Peers = s.hello.Peers, "" // later lines change what it has
	var line assignment.Down
	if m.managers {
		line.Managers = h.managers
	}
	if m.keys {
		line.GossipKeys = h.keys
	}
	if trust := h.trust; m.trust && len(trust.Root) > 0 {
		line.Trust = &trust
	}
	if m.role {
		line.Role = s.desired
	}
	if m.full {
		m.tasks = resume(v, s.nodeID, 0, nil)
	}
	held := ids{}
	for id := range m.tasks {
		if h.ramp.held(id) {
			held[id] = true
		}
	}
	h.mu.Unlock()
	line.Ack = m.ack
	line.Index = v.Index()
	line.Full = m.full
	touched := ids{}
	for id := range m.tasks {
		touched[id] = true
	}
	for _, id := range m.ended {
		touched[id] = true
	}
	if m.logins || m.full {
		clear(s.sent)
	}
	m.tasks.write(v, &line, s.sent, held)
	s.shelf.write(v, s.nodeID, &line, touched, m.full)
	line.Fabric, s.proxies = proxies.addChanges(m.fabric.render(v, s.nodeID, on), s.proxies, s.nodeID), proxies
	return line
}
