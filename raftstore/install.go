package raftstore

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// install decides about a snapshot that another manager sent.
//
// Left to itself, raft takes one that is older than its state and moves back;
// and one that contradicts its log at the snapshot's index, after which it
// refuses every later entry. And it keeps entries below the snapshot that may
// never have been committed.
func (g *guard) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	s := g.store
	r := s.raft.Load()
	if req.Term >= r.CurrentTerm() {
		if req.LastLogIndex <= r.AppliedIndex() {
			g.drop(rpc, r.CurrentTerm())
			return
		}
		if err := g.clear(req); err != nil {
			io.Copy(io.Discard, rpc.Reader) //nolint:errcheck // the call fails anyway
			rpc.Respond(nil, err)
			return
		}
	}
	answer := make(chan raft.RPCResponse, 1)
	back := rpc.RespChan
	rpc.RespChan = answer
	rpc.Reader = stillReader{rpc.Reader, s.disk.still}
	if !g.pass(rpc) {
		return
	}
	select {
	case a := <-answer:
		if resp, ok := a.Response.(*raft.InstallSnapshotResponse); ok && resp.Success && a.Error == nil {
			a.Error = s.disk.cutLog(req.LastLogIndex, req.LastLogTerm, true)
		}
		back <- a
	case <-s.ctx.Done():
	}
}

// drop reads a snapshot with nothing new to its end and accepts it.
func (g *guard) drop(rpc raft.RPC, term uint64) {
	g.store.log.Info("ignoring stale snapshot")
	if _, err := io.Copy(io.Discard, rpc.Reader); err != nil {
		rpc.Respond(nil, fmt.Errorf("read snapshot: %w", err))
		return
	}
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term, Success: true}, nil)
}

// clear removes an entry that contradicts the snapshot, and those after it:
// none of them can have been committed. raft remembers the end of its log, so
// it is stopped meanwhile.
func (g *guard) clear(req *raft.InstallSnapshotRequest) error {
	s := g.store
	var own raft.Log
	switch err := s.disk.logs.GetLog(req.LastLogIndex, &own); {
	case errors.Is(err, raft.ErrLogNotFound), err == nil && own.Term == req.LastLogTerm:
		return nil // nothing there, or the same
	case err != nil:
		return err
	}
	s.log.Warn("truncating log entries that conflict with the leader's snapshot", "from", req.LastLogIndex)
	s.endTerm()
	if err := s.raft.Load().Shutdown().Error(); err != nil {
		return fmt.Errorf("stop raft: %w", err)
	}
	err := s.disk.cutLog(req.LastLogIndex, req.LastLogTerm, false)
	if startErr := s.start(); startErr != nil {
		s.fail(startErr) // there is no raft any more
		return startErr
	}
	return err
}

// joinedLogs is a log in which the last entry of the newest snapshot is there, with its term
// alone, also where it is not stored.
//
// That is so once a snapshot came from another manager. Raft compares this entry with the
// one before those that a leader sends. Where the log differed from the leader's right after
// the snapshot, raft refused them all, and was sent a snapshot again, for ever
// (hashicorp/raft#205).
type joinedLogs struct {
	raft.LogStore
	snapshots raft.SnapshotStore
}

// GetLog implements raft.LogStore.
func (j joinedLogs) GetLog(index uint64, l *raft.Log) error {
	err := j.LogStore.GetLog(index, l)
	if !errors.Is(err, raft.ErrLogNotFound) || index == 1 { // a leader sends entry 1 without one before it
		return err
	}
	// A leader reads the previous entry before it sends one. While that is absent it
	// sends the snapshot instead, so the placeholder is never replicated.
	if !errors.Is(j.LogStore.GetLog(index-1, new(raft.Log)), raft.ErrLogNotFound) {
		return err
	}
	if list, listErr := j.snapshots.List(); listErr == nil && len(list) > 0 && list[0].Index == index {
		*l = raft.Log{Index: index, Term: list[0].Term, Type: raft.LogNoop}
		return nil
	}
	return err
}
