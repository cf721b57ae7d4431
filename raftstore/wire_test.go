package raftstore

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// wire is a manager's end of the in-memory network. Like the real one it hands
// heartbeats over on a path of their own.
type wire struct {
	*raft.InmemTransport
	out  chan raft.RPC
	beat atomic.Pointer[func(raft.RPC)]
	hold atomic.Pointer[chan struct{}] // what answers to heartbeats wait for
	done chan struct{}
	wg   sync.WaitGroup
}

func newWire(addr string) *wire {
	_, inner := raft.NewInmemTransport(raft.ServerAddress(addr))
	w := &wire{InmemTransport: inner, out: make(chan raft.RPC), done: make(chan struct{})}
	w.wg.Go(w.run)
	return w
}

func (w *wire) run() {
	for {
		select {
		case rpc := <-w.InmemTransport.Consumer():
			if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && isHeartbeat(req) {
				w.wg.Go(func() { (*w.beat.Load())(rpc) })
				continue
			}
			w.wg.Go(func() { // each connection has a goroutine of its own
				select {
				case w.out <- rpc:
				case <-w.done:
				}
			})
		case <-w.done:
			return
		}
	}
}

func (w *wire) Consumer() <-chan raft.RPC            { return w.out }
func (w *wire) SetHeartbeatHandler(f func(raft.RPC)) { w.beat.Store(&f) }

func (w *wire) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := w.InmemTransport.AppendEntries(id, addr, req, resp)
	if hold := w.hold.Load(); hold != nil && isHeartbeat(req) {
		<-*hold
	}
	return err
}

func (w *wire) Close() error {
	close(w.done)
	w.wg.Wait()
	return w.InmemTransport.Close()
}

// G7: what the others said before a reader came does not prove that this
// manager still leads.
func TestOldAnswersProveNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		s := c.leader()
		if _, err := s.Linearizable(t.Context()); err != nil {
			t.Fatal(err)
		}
		hold := make(chan struct{})
		c.wires[s.cfg.NodeID].hold.Store(&hold)
		time.Sleep(s.cfg.Heartbeat / 2) // every heartbeat is answered, no answer has come
		c.cut(s.cfg.NodeID)
		answer := make(chan error, 1)
		go func() {
			_, err := s.Linearizable(t.Context())
			answer <- err
		}()
		synctest.Wait()
		if leads, _ := s.term.get(); leads == nil {
			t.Fatal("it has given up already; this test proves nothing")
		}
		close(hold)
		if err := <-answer; !errors.Is(err, ErrNotLeader) {
			t.Errorf("Linearizable = %v", err)
		}
	})
}

// G9: a heartbeat of a later leader that arrives while this one works must not
// have entries stored as that leader's: they would stand in their place.
func TestLaterHeartbeatWaitsForItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		s := c.leader()
		led := s.Stats().Term
		answer := make(chan raft.RPCResponse, 1)
		beat := *c.wires[s.cfg.NodeID].beat.Load()
		go beat(raft.RPC{RespChan: answer, Command: &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n9"), Addr: []byte("n9:2377")}, Term: led + 1,
		}})
		if resp, ok := (<-answer).Response.(*raft.AppendEntriesResponse); !ok || !resp.Success {
			t.Errorf("a later leader is not followed: %+v", resp)
		}
		s.await(t.Context(), s.raft.Load().Apply(rigEntry(2, 1).Data, 0))
		last := s.Stats().LastIndex
		var l raft.Log
		if err := s.disk.logs.GetLog(last, &l); err != nil || l.Term != led {
			t.Errorf("the last entry is of term %d, %v; this manager led in term %d", l.Term, err, led)
		}
	})
}

// G9: a follower whose disk is slow is not taken for a dead one.
func TestSlowDiskAnswersHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := map[string]*slowDisk{}
		c := newCluster(t, 3, withDisks(disks))
		defer c.close()
		s := c.leader()
		release := hangOthers(disks, s)
		answer := make(chan error, 1)
		go func() { answer <- s.Update(t.Context(), put("a")) }()
		time.Sleep(4 * s.cfg.Lease)
		if leads, _ := s.term.get(); leads == nil {
			t.Error("the leader has given up")
		}
		if _, err := s.Linearizable(t.Context()); err != nil {
			t.Errorf("Linearizable = %v", err)
		}
		close(release)
		must(t, <-answer)
	})
}
