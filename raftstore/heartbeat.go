package raftstore

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// standstill knows when raft's own goroutine waits for something that can take
// long: a write to the log, or a snapshot that another manager sends.
type standstill struct {
	mu    sync.Mutex // held by who relies on it, so that it does not end meanwhile
	now   bool
	began broadcast
}

func newStandstill() *standstill { return &standstill{began: broadcast{ch: make(chan struct{})}} }

// during runs f, for which raft's own goroutine waits.
func (s *standstill) during(f func()) {
	s.set(true)
	s.began.send()
	defer s.set(false)
	f()
}

func (s *standstill) set(now bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = now
}

// SetHeartbeatHandler implements raft.Transport.
func (g *guard) SetHeartbeatHandler(f func(raft.RPC)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.beat = f
}

// heartbeat takes a heartbeat in from a transport that keeps them apart.
//
// raft would handle it beside its own goroutine, so that a slow disk does not
// pass for a dead manager. But one of a later term changes the term: in the
// midst of a leader's append, clients' entries are then stored under the later
// term, where they pass for those of the next leader; and in the midst of an
// election the term goes back. So only what changes nothing is handled
// beside it, while it stands still. All else waits for its turn.
func (g *guard) heartbeat(rpc raft.RPC) {
	g.store.grow()
	for {
		began := g.store.disk.still.began.wait()
		if g.beside(rpc) {
			return
		}
		select {
		case g.out <- rpc:
			return
		case <-began:
		case <-g.store.ctx.Done():
			return // the transport closes, and gives up the call
		}
	}
}

// beside answers a heartbeat of the leader that this manager follows, if raft
// cannot.
func (g *guard) beside(rpc raft.RPC) bool {
	still := g.store.disk.still
	still.mu.Lock()
	defer still.mu.Unlock()
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := g.store.raft.Load()
	if !still.now || !ok || r == nil || r.State() != raft.Follower || req.Term != r.CurrentTerm() {
		return false
	}
	g.mu.Lock()
	beat := g.beat
	g.mu.Unlock()
	beat(rpc)
	return true
}

func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

// awaitHeartbeat delays the error of a replication call until the follower responds
// to a heartbeat, is removed, or the term ends. raft doubles its replication backoff
// with each error, up to 10 s, and heartbeats do not reset it. This way an outage of
// any length counts as one error, and replication resumes when the follower returns.
func (g *guard) awaitHeartbeat(id raft.ServerID, term uint64) {
	s, failed := g.store, time.Now()
	tick := time.NewTicker(s.cfg.Heartbeat / 10) // raft's heartbeat interval
	defer tick.Stop()
	for !g.peers.get(id).last.After(failed) {
		r := s.raft.Load()
		if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term ||
			!slices.ContainsFunc(s.members(), func(m raft.Server) bool { return m.ID == id }) {
			return
		}
		select {
		case <-tick.C:
		case <-s.ctx.Done():
			return
		}
	}
}

// stillFSM has raft's own goroutine wait while it restores a snapshot.
type stillFSM struct {
	*fsm
	still *standstill
}

// Restore implements raft.FSM.
func (f stillFSM) Restore(r io.ReadCloser) (err error) {
	f.still.during(func() { err = f.fsm.Restore(r) })
	return err
}

// stillReader is a snapshot that is being received: raft's own goroutine waits
// for each piece of it.
type stillReader struct {
	io.Reader
	still *standstill
}

// Read implements io.Reader.
func (r stillReader) Read(p []byte) (n int, err error) {
	r.still.during(func() { n, err = r.Reader.Read(p) })
	return n, err
}
