package dispatcher

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// served is a dispatcher that has a session with n0, one of so many nodes.
func served(t *testing.T, nodes int, hello assignment.Hello) (*Dispatcher, *statetest.Store, *session) {
	t.Helper()
	store := statetest.New()
	var all []state.Change
	for i := range nodes {
		all = append(all, state.Put(statetest.Node(fmt.Sprintf("n%d", i))))
	}
	store.Apply(all...)
	d, err := New(Config{NodeID: "m1", Store: store, Identity: unknown, Forward: nowhere})
	if err != nil {
		t.Fatal(err)
	}
	d.hub.open(store.View())
	s := d.newSession(t.Context(), "n0", "worker", hello)
	if err := d.hub.attach(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	return d, store, s
}

func TestPace(t *testing.T) {
	for _, c := range []struct {
		nodes, managers int
		want            time.Duration
	}{{1, 0, time.Second}, {3000, 3, time.Second}, {2000, 1, 2 * time.Second}, {7500, 3, 2500 * time.Millisecond}, {100_000, 3, 4 * time.Second}} {
		if got := pace(c.nodes, c.managers); got != c.want {
			t.Errorf("%d nodes and %d managers: every %s, want %s", c.nodes, c.managers, got, c.want)
		}
	}
}

// What idle sessions are told in 10.5 s, by who asks and how many nodes there are.
func TestManagerOfManySpeaksSeldom(t *testing.T) {
	for _, c := range []struct {
		nodes   int
		patient bool
		beats   int
		first   string
	}{
		{1, true, 10, `"heartbeat":1000000000}`},
		{2 * crowd, true, 5, `"heartbeat":2000000000,"silence":3500000000}`},
		{2 * crowd, false, 10, `"heartbeat":2000000000}`}, // of a version that always waits for 2.5 s
	} {
		synctest.Test(t, func(t *testing.T) {
			_, _, s := served(t, c.nodes, assignment.Hello{Boot: "boot", Patient: c.patient})
			out := httptest.NewRecorder()
			done := make(chan error)
			go func() { done <- s.write(out, http.NewResponseController(out)) }()
			time.Sleep(10500 * time.Millisecond)
			s.end(errClosed)
			<-done
			first, rest, _ := strings.Cut(out.Body.String(), "\n")
			if rest != strings.Repeat("{}\n", c.beats) {
				t.Errorf("%+v: after the first line came %q", c, rest)
			}
			if !strings.Contains(first, c.first) {
				t.Errorf("%+v: the first line is %.300s", c, first)
			}
		})
	}
}

// Who speaks every 3 s is down 2 s later than others: else a pause of 5 s could move
// its tasks.
func TestWhoSpeaksSeldomHasLonger(t *testing.T) {
	v, start := cluster(1), now()
	l := newLedger(start)
	l.hear(v, Batch{ManagerID: "m1", Alive: []Alive{{NodeID: "n01", Boot: "1", Grace: 2 * time.Second}}}, start)
	if j := l.judge(v, start.Add(DownAfter+2*time.Second-1), nobody); len(j.down) > 0 {
		t.Error("down too early")
	}
	if j := l.judge(v, start.Add(DownAfter+2*time.Second), nobody); len(j.down) != 1 {
		t.Errorf("never down: %+v", j)
	}
}

// The leader is told of a word once, or of all again where it may have missed some.
func TestEachWordIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, s := served(t, 1, assignment.Hello{Boot: "boot"})
		for i, want := range []int{1, 0, 1} {
			if got := len(d.hub.signs(i == 2)); got != want {
				t.Errorf("report %d has %d signs of life, want %d", i, got, want)
			}
		}
		time.Sleep(time.Second)
		s.hear()
		if got := d.hub.signs(false); len(got) != 1 || got[0].Age != 0 {
			t.Errorf("after a word: %+v", got)
		}
	})
}

// A line without news says how far the state is, unless there is mail: then that
// comes first.
func TestHeartbeatsTellTheIndex(t *testing.T) {
	d, store, s := served(t, 2, assignment.Hello{Boot: "boot"})
	s.sentIndex = d.hub.take(s).Index
	store.Put(statetest.Node("n1", statetest.Drained))
	d.hub.advance(store.View())
	index, idle := d.hub.idle(s)
	var out bytes.Buffer
	for range 2 {
		if err := s.beat(&out, index); err != nil {
			t.Fatal(err)
		}
	}
	if want := fmt.Sprintf("{\"index\":%d}\n{}\n", store.View().Index()); !idle || out.String() != want {
		t.Errorf("idle %v, lines %q, want %q", idle, out.String(), want)
	}
	service, revision := statetest.Service("web", 1)
	store.Apply(state.Put(service), state.Put(revision), state.Put(statetest.Task("a", "web", 1, "n0")))
	d.hub.advance(store.View())
	if _, idle := d.hub.idle(s); idle {
		t.Error("a session with mail counts as idle")
	}
}
