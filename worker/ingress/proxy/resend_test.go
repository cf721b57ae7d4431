package proxy

import (
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
)

// crashingApp drops the connection of a request for /crash, as when a worker process of an application crashes.
type crashingApp struct {
	burst   sync.WaitGroup
	crashes atomic.Int32
}

func (a *crashingApp) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/crash":
		a.crashes.Add(1)
		panic(http.ErrAbortHandler)
	case "/burst":
		a.burst.Done()
		a.burst.Wait()
	}
}

// openIdleConnections sends 50 requests that are in flight together.
func (a *crashingApp) openIdleConnections(p *Proxy) {
	const visitors = 50
	a.burst.Add(visitors)
	var calls sync.WaitGroup
	for range visitors {
		calls.Go(func() { call(p, "http://h/burst") })
	}
	calls.Wait()
}

func TestRequestIsNotSentOnEveryIdleConnection(t *testing.T) {
	for name, c := range map[string]struct {
		request, header string
		tasks           []Task
		want            int32
	}{
		"one task":        {"GET", "A:1", []Task{task("1")}, 2},
		"four tasks":      {"GET", "A:1", []Task{task("1"), task("2"), task("3"), task("4")}, maxSends},
		"POST":            {"POST", "A:1", []Task{task("1"), task("2")}, 1},
		"idempotent POST": {"POST", "Idempotency-Key:1", []Task{task("1"), task("2")}, 1},
	} {
		for _, protocol := range []string{"http", "https"} {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				var app crashingApp
				server := httptest.NewUnstartedServer(&app)
				if protocol == "https" {
					server.StartTLS()
				} else {
					server.Start()
				}
				t.Cleanup(server.Close)
				s := service("web", portOf(server.Listener), "h,protocol="+protocol)
				s.Tasks = c.tasks
				p := start(t, table(s))
				app.openIdleConnections(p)
				equal(t, "status", call(p, c.request+" http://h/crash", c.header).Code, http.StatusBadGateway)
				equal(t, "times received", app.crashes.Load(), c.want)
			})
		}
	}
}

func TestResendsLeaveTheLastSendToTheStableRevision(t *testing.T) {
	var canary crashingApp
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		if canary.crashes.Load() < maxSends-1 {
			canary.ServeHTTP(w, r)
		}
	})
	s := service("web", port, "h")
	s.CanaryWeight = 100
	s.Tasks = []Task{stable(task("old")), candidate(task("1")), candidate(task("2")), candidate(task("3"))}
	p := start(t, table(s))
	canary.openIdleConnections(p)
	equal(t, "status", call(p, "http://h/crash").Code, http.StatusOK)
	equal(t, "the stable task was used", p.index.Load().pools["web"].backends["old"].connectedAt.Load() != nil, true)
}

func TestSendWithoutAWriteDoesNotCount(t *testing.T) {
	var sends sendCounter
	conn := &backendConn{}
	conn.written.Store(100) // by earlier requests
	sends.begin(httptrace.GotConnInfo{Conn: conn})
	sends.fail()
	equal(t, "remaining after a closed connection", sends.remaining(), maxSends)
	sends.begin(httptrace.GotConnInfo{Conn: conn})
	conn.written.Add(1)
	sends.fail()
	sends.fail()
	equal(t, "remaining after a write", sends.remaining(), maxSends-1)
}
