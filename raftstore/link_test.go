package raftstore

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/raftstore/state"
)

// link is a manager's end of a network of pipes, on which raft's real transport runs
// in virtual time.
type link struct {
	accepted chan net.Conn
	closed   chan struct{}
	rate     atomic.Int64 // bytes per second on each outgoing connection; 0: unlimited
	sent     atomic.Int64
	silent   atomic.Bool // closing a connection tells the peer nothing, as after a power loss
}

func (l *link) Addr() net.Addr { return &net.TCPAddr{} }
func (l *link) Close() error   { close(l.closed); return nil }

func (l *link) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

type linkConn struct {
	net.Conn
	from *link
}

func (c linkConn) Write(p []byte) (int, error) {
	if rate := c.from.rate.Load(); rate > 0 {
		time.Sleep(time.Duration(len(p)) * time.Second / time.Duration(rate))
	}
	if c.from.silent.Load() {
		return 0, net.ErrClosed
	}
	c.from.sent.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func (c linkConn) Close() error {
	if c.from.silent.Load() {
		return nil
	}
	return c.Conn.Close()
}

// links holds the current link of each address.
type links struct{ sync.Map }

func (ls *links) of(addr string) *link {
	l, _ := ls.Load(addr)
	return l.(*link)
}

// linkedCluster is newCluster on links. Its managers keep their log when they restart.
func linkedCluster(t *testing.T, n int) (*cluster, *links) {
	t.Helper()
	ls, memories := &links{}, map[string]*Memory{}
	return newCluster(t, n, func(cfg *Config) {
		if memories[cfg.NodeID] == nil {
			memories[cfg.NodeID] = cfg.Memory
		}
		cfg.Memory, cfg.TrailingEntries = memories[cfg.NodeID], 1
		own := &link{accepted: make(chan net.Conn), closed: make(chan struct{})}
		ls.Store(cfg.Addr, own)
		cfg.Stream = NewStream(own, func(addr string, _ time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			select {
			case ls.of(addr).accepted <- far:
				return linkConn{near, own}, nil
			case <-ls.of(addr).closed:
				return nil, net.ErrClosed
			}
		})
	}), ls
}

func putConfigs(t *testing.T, s *Store, count, size int) {
	t.Helper()
	for i := range count {
		c := &state.Config{}
		c.ID, c.Spec.Data = fmt.Sprint("c", i), make([]byte, size)
		must(t, s.Update(t.Context(), func(*state.View) ([]state.Change, error) { return []state.Change{state.Put(c)}, nil }))
	}
}

// G14.
func TestLeaderLostDuringSnapshotTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ls := linkedCluster(t, 3)
		defer c.close()
		old, out := c.stores["n1"], ls.of("n1:2377")
		must(t, c.stores["n2"].Close())
		putConfigs(t, old, 4, 400_000)
		must(t, old.raft.Load().Snapshot().Error())
		out.rate.Store(1e6)
		out.sent.Store(0)
		c.open("n2")
		c.until("part of the snapshot is sent")(func() bool { return out.sent.Load() > 500_000 })
		out.silent.Store(true)
		must(t, old.Close())
		must(t, c.leader("n1").Update(t.Context(), put("a")))
	})
}

// G15.
func TestCatchUpOverSlowLink(t *testing.T) {
	for name, load := range map[string]struct{ count, size int }{"many entries": {30, 50_000}, "one large entry": {1, 3_000_000}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, ls := linkedCluster(t, 1)
				defer c.close()
				putConfigs(t, c.leader(), load.count, load.size)
				ls.of("n1:2377").rate.Store(2e6 / 8)
				c.open("n2")
				must(t, c.leader().AddNonvoter(t.Context(), "n2", "n2:2377"))
				c.settled()
			})
		})
	}
}

// G16.
func TestRollingRebootDoesNotStallWrites(t *testing.T) {
	for _, compact := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := linkedCluster(t, 3)
			defer c.close()
			s, down, up := c.stores["n1"], "n2", "n3"
			must(t, c.stores[down].Close())
			for _, absence := range []time.Duration{26 * time.Second, 31 * time.Second, 3 * time.Minute} {
				putConfigs(t, s, 3, 1)
				if compact {
					must(t, s.raft.Load().Snapshot().Error())
				}
				time.Sleep(absence)
				c.open(down)
				c.until("%s is reachable", down)(func() bool { p, _ := s.peer(down); return p.Reachable })
				must(t, c.stores[up].Close())
				began := time.Now()
				must(t, s.Update(t.Context(), count))
				if took := time.Since(began); took > time.Second { // virtual
					t.Errorf("absent for %s, log compacted %t: the next write took %s", absence, compact, took)
				}
				down, up = up, down
			}
		})
	}
}
