package manager

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/test/historytest"
	"shoal/manager/api"
	"shoal/manager/plan/query"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// replica is a manager without its loops: a store, the API on it, and the way to
// the leader's.
type replica struct {
	id      string
	store   *raftstore.Store
	wire    *raft.InmemTransport
	leading http.Handler // what the others call while this one leads
	api     http.Handler // what clients call
}

// triangle is three replicas, and which way each can reach each.
type triangle struct {
	replicas []*replica
	links    atomic.Uint64 // bit 3*from+to: cut
	calls    sync.WaitGroup
}

func (b *triangle) cut(from, to int) bool { return b.links.Load()&(1<<(3*from+to)) != 0 }

func newTriangle(t *testing.T) *triangle {
	b := &triangle{}
	for i := range 3 {
		s := &replica{id: fmt.Sprint("m", i)}
		b.replicas = append(b.replicas, s)
		_, s.wire = raft.NewInmemTransport(raft.ServerAddress(s.id))
		log := slog.New(slog.DiscardHandler)
		var err error
		s.store, err = raftstore.Open(raftstore.Config{NodeID: s.id, Addr: s.id, Key: make([]byte, 32), Memory: raftstore.NewMemory(), Transport: cable{s.wire, b, i}, Log: log})
		ok(t, err)
		doors := apiStore{s.store, log}
		a, err := api.New(api.Config{
			Store: doors, Linearizable: doors.Linearizable, Log: log, Peers: func() []query.Peer { return nil },
			Tokens: func(*state.View) (string, string) { return "", "" },
		})
		ok(t, err)
		mux := http.NewServeMux()
		for _, route := range a.Routes() {
			mux.Handle(route.Method+" "+route.Pattern, route.Handler)
		}
		s.leading = markRetry(mux)
		s.api = &forwarder{nodeID: s.id, leader: s.store, client: &http.Client{Transport: road{b, i}}, prefix: pathAPI, next: s.leading, body: api.BodyLimit}
	}
	for _, from := range b.replicas {
		for _, to := range b.replicas {
			from.wire.Connect(raft.ServerAddress(to.id), to.wire)
		}
	}
	ok(t, b.replicas[0].store.Bootstrap(t.Context()))
	for _, s := range b.replicas[1:] {
		ok(t, b.replicas[0].store.AddNonvoter(t.Context(), s.id, s.id))
		for b.replicas[0].store.Promote(t.Context(), s.id) != nil {
			time.Sleep(10 * time.Millisecond) // virtual: until it has caught up
		}
	}
	return b
}

// hop is how long a message takes.
const hop = 2 * time.Millisecond

// pass carries a call from one replica to another and the answer back. Where only
// the way back is cut, the call arrives and its answer does not.
func (b *triangle) pass(from, to int, f func() error) error {
	time.Sleep(hop)
	if !b.cut(from, to) {
		err := f()
		time.Sleep(hop)
		if !b.cut(to, from) {
			return err
		}
	}
	time.Sleep(50 * time.Millisecond) // virtual: nobody knows that a link is cut, so calls time out
	return errors.New("no answer")
}

// cable is a replica's end of Raft's network.
type cable struct {
	*raft.InmemTransport
	b    *triangle
	from int
}

func (w cable) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return w.b.pass(w.from, number(addr), func() error { return w.InmemTransport.AppendEntries(id, addr, req, resp) })
}

func (w cable) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return w.b.pass(w.from, number(addr), func() error { return w.InmemTransport.RequestVote(id, addr, req, resp) })
}

func (w cable) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return w.b.pass(w.from, number(addr), func() error { return w.InmemTransport.RequestPreVote(id, addr, req, resp) })
}

func (w cable) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return w.b.pass(w.from, number(addr), func() error { return w.InmemTransport.TimeoutNow(id, addr, req, resp) })
}

// number is the last digit of a replica's name.
func number[T ~string](name T) int { return int(name[len(name)-1] - '0') }

// road carries requests from one replica to the others.
type road struct {
	b    *triangle
	from int
}

// RoundTrip implements http.RoundTripper. A request whose client has gone goes
// on: nobody tells the other end.
func (r road) RoundTrip(request *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(request.Context()).GotConn(httptrace.GotConnInfo{}) // as http.Transport does
	served := request.Clone(context.WithoutCancel(request.Context()))
	answer := make(chan *http.Response, 1)
	r.b.calls.Go(func() {
		w := httptest.NewRecorder()
		to := number(request.URL.Host)
		err := r.b.pass(r.from, to, func() error {
			http.StripPrefix(pathAPI, versioned(r.b.replicas[to].leading)).ServeHTTP(w, served)
			return nil
		})
		if err == nil {
			answer <- w.Result()
		}
	})
	select {
	case response := <-answer:
		return response, nil
	case <-request.Context().Done():
		return nil, request.Context().Err()
	}
}

// Do implements historytest.Doer: a client on the manager's own host.
func (s *replica) Do(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, r)
	return w.Result(), nil
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestHistories cuts three managers from each other in all 64 ways, while
// clients write and read through each of them; leadership is handed over, too.
// Time is virtual, so that a slow machine changes nothing. The same clients ask
// real daemons in integration/chaos.
func TestHistories(t *testing.T) {
	h := &historytest.History{Keys: 5, Pause: 100 * time.Millisecond, Patience: 30 * time.Second}
	synctest.Test(t, func(t *testing.T) {
		b := newTriangle(t)
		ctx, stop := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for i := range 6 {
			clients.Go(func() { h.Client(ctx, i, b.replicas[i%3], 1) })
		}
		for pattern := range uint64(64) {
			var links uint64
			for i, bit := range []int{1, 2, 3, 5, 6, 7} { // all but from one to itself
				links |= pattern >> i & 1 << bit
			}
			b.links.Store(links)
			time.Sleep(1500 * time.Millisecond) // virtual: an election, and writes after it
			if pattern%3 == 0 {
				time.Sleep(leaderWait) // until managers give up on requests
			}
			b.links.Store(0)
			time.Sleep(1500 * time.Millisecond)
			err := b.replicas[pattern%3].store.TransferLeadership(ctx)
			if err != nil && !errors.Is(err, raftstore.ErrNotLeader) {
				t.Logf("pattern %06b: %v", pattern, err)
			}
		}
		stop()
		clients.Wait()
		b.calls.Wait()
		for _, s := range b.replicas {
			ok(t, s.store.Close())
		}
	})
	v := h.Judge(time.Minute)
	t.Logf("%d operations, outcome of %d unknown, %d of %d configs undecided", v.Operations, v.Unknown, v.Undecided, h.Keys)
	if v.Err != nil {
		t.Error(v.Err)
	}
	if answered := h.Answered(); answered < 2000 {
		t.Errorf("%d answers: the test did not stress anything", answered)
	}
}
