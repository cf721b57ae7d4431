package raftstore

import (
	"context"
	"fmt"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"
)

// TransferLeadership hands leadership to the voter that has most of the log
// among those that can be reached. Updates that come meanwhile wait for the outcome.
//
// It asks the other manager by itself. raft's own transfer can wait for ever for a manager
// whose log is not written to any more, and refuses all updates from then on, also in
// later terms.
func (s *Store) TransferLeadership(ctx context.Context) error {
	t, _ := s.term.get()
	if t == nil {
		return ErrNotLeader
	}
	to := s.heir()
	if to == nil {
		return fmt.Errorf("transfer leadership: no other voting manager is reachable: %w", errdefs.ErrFailedPrecondition)
	}
	t.writer.hold()
	defer t.writer.release()
	limit, cancel := context.WithTimeout(ctx, s.cfg.Election)
	defer cancel()
	if err := s.handTo(limit, t, to); err != nil {
		return fmt.Errorf("transfer leadership to %s: %w", to.ID, err)
	}
	return nil
}

// heir is who would lead next, nil for nobody.
func (s *Store) heir() (to *Peer) {
	for _, p := range s.Peers() {
		if p.ID != s.cfg.NodeID && p.Voter && p.Reachable && (to == nil || p.Behind < to.Behind) {
			to = &p
		}
	}
	return to
}

// handTo has another manager stand for election, once it has all of the log, and waits
// until this one does not lead any more.
func (s *Store) handTo(ctx context.Context, t *term, to *Peer) error {
	id, addr := raft.ServerID(to.ID), raft.ServerAddress(to.Addr)
	for {
		changed := s.guard.peers.changed.wait()
		if s.guard.peers.holds(id, s.raft.Load().LastIndex(), t.number) {
			break
		}
		select {
		case <-changed:
		case <-t.ctx.Done():
			return ErrNotLeader
		case <-ctx.Done():
			return fmt.Errorf("the target did not catch up with the log: %w", ctx.Err())
		}
	}
	self := raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(s.cfg.NodeID),
		Addr: s.guard.EncodePeer(raft.ServerID(s.cfg.NodeID), raft.ServerAddress(s.cfg.Addr)),
	}
	asked := make(chan error, 1)
	if !s.call(func() {
		asked <- s.guard.TimeoutNow(id, addr, &raft.TimeoutNowRequest{RPCHeader: self}, &raft.TimeoutNowResponse{})
	}) {
		return ErrClosed
	}
	for {
		select {
		case err := <-asked:
			if err != nil {
				return err
			}
			asked = nil
		case <-t.ctx.Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("the target was not elected: %w", ctx.Err())
		}
	}
}
