package raftstore

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// rpcTimeout bounds one small call between managers; see outboundConn. A call on
// a cut link ends after it, and the next one finds out whether it has healed.
const rpcTimeout = 2 * time.Second

// newTransport is the transport that cfg asks for.
func newTransport(cfg Config, log *slog.Logger) raft.Transport {
	if cfg.Transport != nil {
		return cfg.Transport
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  &trackedStream{StreamLayer: cfg.Stream, open: map[net.Conn]struct{}{}},
		MaxPool:                 4, // heartbeats, entries, a vote, a question
		MaxRPCsInFlight:         1, // one fsync covers what gathers during the one before
		Timeout:                 rpcTimeout,
		Logger:                  newLogger(log),
		MsgpackUseNewTimeFormat: true,
	})
}

// trackedStream closes its connections when it is closed, and makes no others.
// raft's own transport leaves open those on which it waits for a request, and
// raft still calls the others while it ends: each call to one that does not
// answer would hold Close up for rpcTimeout.
type trackedStream struct {
	raft.StreamLayer
	mu     sync.Mutex
	open   map[net.Conn]struct{}
	closed bool
}

// Accept implements net.Listener.
func (s *trackedStream) Accept() (net.Conn, error) {
	c, err := s.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return s.track(&inboundConn{Conn: c})
}

// Dial implements raft.StreamLayer.
func (s *trackedStream) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	if closed {
		return nil, net.ErrClosed
	}
	c, err := s.StreamLayer.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	return s.track(&outboundConn{Conn: c})
}

func (s *trackedStream) track(c net.Conn) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	t := &trackedConn{Conn: c, stream: s}
	s.open[t] = struct{}{}
	return t, nil
}

// Close implements net.Listener.
func (s *trackedStream) Close() error {
	s.mu.Lock()
	s.closed = true
	open := s.open
	s.open = map[net.Conn]struct{}{}
	s.mu.Unlock()
	for c := range open {
		c.Close() // of a connection that is given up
	}
	return s.StreamLayer.Close()
}

type trackedConn struct {
	net.Conn
	stream *trackedStream
}

// Close implements net.Conn.
func (c *trackedConn) Close() error {
	c.stream.mu.Lock()
	delete(c.stream.open, c)
	c.stream.mu.Unlock()
	return c.Conn.Close()
}

// errNew answers a leader that would hand over to a manager without its log.
var errNew = errors.New("this manager does not have the log yet")

// errMuted answers calls of a manager that must not lead any more.
var errMuted = errors.New("this manager is stopping")

// guard stands between raft and its transport. It keeps snapshots away that
// raft would take wrongly, watches how far the other managers are, and can
// silence this one.
type guard struct {
	raft.Transport // outgoing calls
	store          *Store
	out            chan raft.RPC
	peers          *peerTable

	mu    sync.Mutex
	muted bool
	beat  func(raft.RPC) // raft's
}

func newGuard(s *Store, inner raft.Transport) *guard {
	g := &guard{Transport: inner, store: s, out: make(chan raft.RPC), peers: newPeerTable()}
	inner.SetHeartbeatHandler(g.heartbeat)
	return g
}

// LocalAddr implements raft.Transport: what the others are told to dial.
func (g *guard) LocalAddr() raft.ServerAddress { return raft.ServerAddress(g.store.cfg.Addr) }

// Consumer implements raft.Transport.
func (g *guard) Consumer() <-chan raft.RPC { return g.out }

// mute makes every outgoing call fail: the others elect another leader.
func (g *guard) mute() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.muted = true
}

func (g *guard) silent() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.muted
}

// AppendEntries implements raft.Transport.
func (g *guard) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if g.silent() {
		return errMuted
	}
	asked := time.Now()
	err := g.Transport.AppendEntries(id, addr, req, resp)
	if err == nil {
		news := resp.Success && g.peers.acked(id, addr, req)
		g.peers.saw(id, asked, contact{time.Now(), resp.LastLog + uint64(accepted(req, resp)), req.Term})
		// Raft sets NoRetryBackoff when the logs merely do not match yet.
		if len(req.Entries) > 0 && !resp.Success && !resp.NoRetryBackoff && resp.Term == req.Term {
			g.peers.failedAt.Store(id, resp.LastLog)
		}
		if news {
			g.store.wakeNudge()
		}
	} else if !isHeartbeat(req) {
		g.awaitHeartbeat(id, req.Term)
	}
	return err
}

// accepted is how many entries a follower has stored since it filled in its
// answer's LastLog.
func accepted(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) int {
	if !resp.Success || len(req.Entries) == 0 {
		return 0
	}
	if last := req.Entries[len(req.Entries)-1].Index; last > resp.LastLog {
		return int(last - resp.LastLog) //nolint:gosec // at most the entries of one call
	}
	return 0
}

// AppendEntriesPipeline implements raft.Transport. Without pipelining each
// answer is seen, and what comes meanwhile goes out as one call.
func (g *guard) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestVote implements raft.Transport.
func (g *guard) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if g.silent() {
		return errMuted
	}
	return g.Transport.RequestVote(id, addr, req, resp)
}

// errDiskFull keeps a manager that cannot write from becoming the leader.
var errDiskFull = errors.New("the disk of this manager is full")

// RequestPreVote implements raft.WithPreVote.
func (g *guard) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if g.silent() {
		return errMuted
	}
	if g.store.disk.timed.full.Load() {
		return errDiskFull
	}
	return g.Transport.(raft.WithPreVote).RequestPreVote(id, addr, req, resp)
}

// InstallSnapshot implements raft.Transport.
func (g *guard) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if g.silent() {
		return errMuted
	}
	asked := time.Now()
	err := g.Transport.InstallSnapshot(id, addr, req, resp, data)
	if err != nil {
		g.awaitHeartbeat(id, req.Term)
	} else if resp.Success {
		g.peers.saw(id, asked, contact{time.Now(), req.LastLogIndex, req.Term})
	}
	return err
}

// TimeoutNow implements raft.Transport.
func (g *guard) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return g.Transport.TimeoutNow(id, addr, req, resp)
}

// run hands incoming calls to raft until the store closes.
func (g *guard) run() {
	for {
		select {
		case rpc := <-g.Transport.Consumer():
			g.receive(rpc)
		case <-g.store.ctx.Done():
			return
		}
	}
}

func (g *guard) receive(rpc raft.RPC) {
	g.store.grow()
	switch req := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		g.install(rpc, req)
	case *raft.TimeoutNowRequest:
		if g.store.disk.timed.full.Load() {
			rpc.Respond(&raft.TimeoutNowResponse{}, errDiskFull)
			return
		}
		if g.store.lacksLog() {
			rpc.Respond(&raft.TimeoutNowResponse{}, errNew)
			return
		}
		g.pass(rpc)
	case *raft.RequestVoteRequest:
		if g.store.lacksLog() {
			rpc.Respond(&raft.RequestVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}, nil)
			return
		}
		known := *req // others may be given the same request
		known.ID = g.store.knownVoter(known.ID)
		rpc.Command = &known
		g.pass(rpc)
	case *raft.RequestPreVoteRequest:
		if g.store.lacksLog() {
			rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}, nil)
			return
		}
		known := *req
		known.ID = g.store.knownVoter(known.ID)
		rpc.Command = &known
		g.pass(rpc)
	default:
		g.pass(rpc)
	}
}

// knownVoter returns the id of a candidate, or that of another manager if this one does not
// know yet that the candidate has a vote.
//
// raft gives no vote to who is no voter in its newest configuration. A manager that was away
// has an old one: where its vote is needed, nobody would lead any more. Who has all of the
// log that this one has may have its vote (Ongaro, Consensus: Bridging Theory and Practice,
// 4.1); and one that was removed disturbs nobody, as long as there is a leader.
// The substitution relies on raft recording votes by address: see TestCandidatesDoNotShareAVote.
func (s *Store) knownVoter(candidate []byte) []byte {
	other := candidate
	for _, m := range s.members() {
		if m.Suffrage != raft.Voter {
			continue
		}
		if string(m.ID) == string(candidate) {
			return candidate
		}
		other = []byte(m.ID)
	}
	return other
}

func (g *guard) pass(rpc raft.RPC) bool {
	select {
	case g.out <- rpc:
		return true
	case <-g.store.ctx.Done():
		return false
	}
}

func (g *guard) close() error {
	if c, ok := g.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}
