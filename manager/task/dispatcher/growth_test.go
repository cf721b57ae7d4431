package dispatcher

import (
	"io"
	"testing"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// serving is a dispatcher of a cluster of a size.
func serving(b *testing.B, size statetest.Size) (*Dispatcher, *statetest.Store) {
	store := statetest.Grown(size)
	d, err := New(Config{NodeID: "m1", Store: store, Identity: unknown, Forward: nowhere})
	if err != nil {
		b.Fatal(err)
	}
	d.hub.open(store.View())
	return d, store
}

func attach(b *testing.B, d *Dispatcher, node int, index uint64) *session {
	s := d.newSession(b.Context(), statetest.ID(state.KindNode, node), "worker", assignment.Hello{Boot: "boot", Index: index})
	if err := d.hub.attach(b.Context(), s); err != nil {
		b.Fatal(err)
	}
	return s
}

// A worker gets the first line of a session: its first one, or after a change of its
// manager, when it has the peers.
func BenchmarkGrowthFirstLine(b *testing.B) {
	b.Run("new", func(b *testing.B) { growthFirstLine(b, func(*state.View) string { return "" }) })
	b.Run("back", func(b *testing.B) { growthFirstLine(b, func(v *state.View) string { return newPeerList(v).sum() }) })
}

func growthFirstLine(b *testing.B, peers func(*state.View) string) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		d, store := serving(b, size)
		has := peers(store.View())
		return func(i int) {
			s := attach(b, d, i%size.Nodes, store.View().Index())
			s.hello.Peers = has
			sent := counted{Writer: io.Discard}
			if err := writeLine(&sent, d.hub.take(s), s.all); err != nil {
				b.Fatal(err)
			}
			d.hub.detach(s)
			b.ReportMetric(float64(sent.n), "bytes")
		}
	})
}

type counted struct {
	io.Writer
	n int
}

func (c *counted) Write(p []byte) (int, error) {
	c.n += len(p)
	return c.Writer.Write(p)
}

// A task stops to serve, or serves again, and all workers that must know are told:
// those whose nodes are on its network.
func BenchmarkGrowthOneTaskTold(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		d, store := serving(b, size)
		var sessions []*session
		for i := range size.Nodes {
			s := attach(b, d, i, store.View().Index())
			s.mail = mail{} // it has had its first line
			sessions = append(sessions, s)
		}
		return func(i int) {
			task := size.Task(1)
			if i%2 == 0 {
				task.Status.State = taskstate.Starting
			}
			store.Put(task)
			d.hub.advance(store.View())
			told := 0
			for _, s := range sessions {
				if len(s.wake) == 0 {
					continue
				}
				<-s.wake
				told++
				if err := writeLine(io.Discard, d.hub.take(s), s.all); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(told), "workers")
		}
	})
}
