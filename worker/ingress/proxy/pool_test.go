package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/core/assignment"
)

// deadTask refuses connections, because applications listen only on 127.0.0.1.
func deadTask(id string) Task {
	return Task{ID: id, Addr: netip.MustParseAddr("127.0.0.2"), Serving: true}
}

func TestPool(t *testing.T) {
	p, now := newPool("web"), time.Now()
	p.set(Service{Tasks: []Task{task("idle"), task("busy"), {ID: "withdrawn"}}}, netip.Addr{})
	p.backends["busy"].active.Store(100)
	for range 20 {
		equal(t, "less busy", p.pick(choice{port: 80, cookie: opaque("withdrawn")}, nil, now).id, "idle")
	}
	p.eject(p.backends["idle"], 80, io.EOF, now)
	p.eject(p.backends["busy"], 80, io.EOF, now)
	equal(t, "only half is ejected", p.pick(choice{port: 80}, nil, now).id, "busy")
	equal(t, "other port", p.pick(choice{port: 81}, nil, now).id, "idle")
	equal(t, "last resort", p.pick(choice{port: 80}, []*backend{p.backends["busy"]}, now).id, "idle")
	equal(t, "later", p.pick(choice{port: 80}, nil, now.Add(ejectionTime)).id, "idle")
}

func TestPoolPrefersNearTasks(t *testing.T) {
	p := newPool("web")
	now := time.Now()
	far := task("far")
	far.Distance = assignment.DistanceLost
	p.set(Service{Tasks: []Task{far, task("near")}}, netip.Addr{})
	near := p.backends["near"]
	for range 20 {
		equal(t, "also when it is busy", p.pick(choice{}, nil, now).id, "near")
	}
	equal(t, "sticky client", p.pick(choice{cookie: opaque("far")}, nil, now).id, "far")
	equal(t, "retry", p.pick(choice{}, []*backend{near}, now).id, "far")
	p.eject(near, 80, io.EOF, now)
	equal(t, "after a failed connection", p.pick(choice{port: 80}, nil, now).id, "far")
}

func TestRetries(t *testing.T) {
	var received atomic.Int32
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/crash":
			received.Add(1)
			panic(http.ErrAbortHandler)
		case "/slow":
			<-r.Context().Done()
		}
		echo(w, r)
	})
	for _, protocol := range []string{"http", "h2c"} {
		s := service("web", port, "h,sticky,protocol="+protocol, "h/slow,timeout=20ms,protocol="+protocol)
		s.Tasks = []Task{task("1"), task("2"), task("3"), task("4")}
		p := start(t, table(s))
		for request, want := range map[string]int32{"http://h/crash": maxSends, "POST http://h/crash": 1, "GET http://h/crash body": 1} {
			equal(t, request, call(p, request).Code, 502)
			equal(t, request+" was received", received.Swap(0), want)
		}
		equal(t, "timeout", call(p, "http://h/slow").Code, 504)

		s.Tasks = []Task{deadTask("dead"), task("1")}
		p.Set(table(s))
		equal(t, "failed dial", call(p, "POST http://h/ body", "Cookie:shoal_"+opaque("web")+"="+opaque("dead")).Body.String(), "/body")
		equal(t, "unreachable ports", len(p.Report().Services["web"].Unreachable), 0)
		s.Tasks = s.Tasks[:1]
		p.Set(table(s))
		equal(t, "nothing listens", call(p, "http://h/").Code, 502)
		got := p.Report().Services["web"]
		equal(t, "cause", strings.HasSuffix(got.Unreachable[uint16(port)], "connection refused"), true)
		equal(t, "traffic", fmt.Sprint(failures(p), got.InFlight, got.Idle > 0), "map[0:6/7] 0 true")
	}
}

func TestWeightsAndStickiness(t *testing.T) {
	port := application(t, echo)
	a, b, empty := service("a", port, "h,weight=1,sticky"), service("b", port, "h,weight=3,sticky"), service("c", port, "h,weight=9")
	a.Tasks, b.Tasks, empty.Tasks = append(a.Tasks, task("a.2")), append(b.Tasks, task("b.2")), nil
	first, second := start(t, table(empty, a, b)), start(t, table(b, a, empty))
	counts := map[string]int{}
	for range 400 {
		w := call(first, "http://h/")
		counts[w.Header().Get("Service")]++
		cookie, _, _ := strings.Cut(w.Header().Get("Set-Cookie"), ";")
		again := call(second, "http://h/", "Cookie:"+cookie).Header()
		equal(t, "service on another node", again.Get("Service"), w.Header().Get("Service"))
		equal(t, "new cookie", again.Get("Set-Cookie"), "")
	}
	if counts["a"] < 50 || counts["a"] > 150 || counts["c"] > 0 {
		t.Errorf("got %v, want about 100 for a and 300 for b", counts)
	}
}

func TestHoldAndWake(t *testing.T) {
	s := service("web", application(t, echo), "h", "h/brief,timeout=1ms")
	s.Tasks = nil
	p, woken, done := start(t, table(s)), make(chan string, 100), make(chan string)
	p.wake = func(id string) { woken <- id }
	equal(t, "no task", call(p, "http://h/").Code, 503)
	s.Wake = true
	p.Set(table(s))
	go func() { done <- call(p, "POST http://h/ body").Body.String() }()
	equal(t, "woken", <-woken, "web")
	equal(t, "in flight", p.Report().Services["web"].InFlight, 1)
	equal(t, "held too long", call(p, "http://h/brief").Code, 503)
	s.Wake, s.Tasks = false, []Task{deadTask("1")}
	p.Set(table(s))
	eventually(t, "an attempt before the task listens", func() bool { return len(p.Report().Services["web"].Unreachable) > 0 })
	s.Tasks = []Task{task("1")}
	p.Set(table(s))
	equal(t, "response", <-done, "/body")
	equal(t, "only the two 503s are failures", failures(p)[0], "2/3")
}
