package proxy

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strconv"
	"testing"
	"time"
)

func stable(t Task) Task {
	t.Revision = 1
	return t
}

func candidate(t Task) Task {
	t.Serving, t.Candidate, t.Revision = false, true, 2
	return t
}

// failures returns FAILED/ALL by revision, since the last call.
func failures(p *Proxy) map[uint64]string {
	counts := map[uint64]string{}
	for _, r := range p.TakeRequests() {
		if r.Total.Requests > 0 {
			counts[r.Revision] = fmt.Sprintf("%d/%d", r.Total.Failures, r.Total.Requests)
		}
	}
	return counts
}

func TestCanaryShare(t *testing.T) {
	all := []Task{task("old"), candidate(task("new")), candidate(task("new2"))}
	for name, c := range map[string]struct {
		tasks       []Task
		choice      choice
		weight      int
		old, canary int
	}{
		"weight":                {all, choice{}, 1, 99, 1},
		"no weight":             {all, choice{cookie: opaque("new")}, 0, 100, 0},
		"no weight or old task": {all[1:], choice{}, 0, 0, 0},
		"no old task":           {all[1:], choice{}, 5, 0, 100},
		"no candidate":          {all[:1], choice{}, 100, 100, 0},
		"old cookie":            {all, choice{cookie: opaque("old")}, 50, 100, 0},
		"new cookie":            {all, choice{cookie: opaque("new")}, 5, 0, 100},
		"preview":               {all, choice{preview: true, cookie: opaque("old")}, 0, 0, 100},
		"nothing to preview":    {all[:1], choice{preview: true}, 0, 100, 0},
	} {
		p, got := newPool("web"), [3]int{}
		p.set(Service{Tasks: c.tasks, CanaryWeight: c.weight}, netip.Addr{})
		for c.choice.draw = range 100 {
			b := p.pick(c.choice, nil, time.Now())
			if b != nil {
				got[b.revision.Load()]++
			}
		}
		equal(t, name, got, [3]int{0: c.old, 2: c.canary})
	}
}

// beforeDial fails the connections to all tasks of web for which hook returns an error.
func beforeDial(p *Proxy, s Service, hook func(*backend) error) {
	for _, b := range p.index.Load().pools["web"].backends {
		b.transport(transportKey{protocol: s.Routes[0].Protocol}).DialContext = func(ctx context.Context, network, to string) (net.Conn, error) {
			if err := hook(b); err != nil {
				return nil, dialError{err}
			}
			return b.dial(ctx, network, to)
		}
	}
}

func TestBrokenCandidatesLoseNoRequest(t *testing.T) {
	s := service("web", application(t, echo), "h")
	s.CanaryWeight, s.Tasks = 100, []Task{stable(task("old"))}
	for i := range 2 * maxAttempts {
		s.Tasks = append(s.Tasks, candidate(deadTask(strconv.Itoa(i))))
	}
	p := start(t, table(s))
	equal(t, "refused", fmt.Sprint(call(p, "POST http://h/ body").Code, failures(p)), "200 map[1:0/1 2:1/1]")
	p = start(t, table(s))
	beforeDial(p, s, func(b *backend) error { return map[uint64]error{2: os.ErrDeadlineExceeded}[b.revision.Load()] })
	equal(t, "dead node", fmt.Sprint(call(p, "POST http://h/ body").Code, failures(p)), "200 map[1:0/1]")
}

func TestSwitchesWhileDialing(t *testing.T) {
	s, switches := service("web", application(t, echo), "h"), 0
	sides := func() Table {
		blue, green := stable(task("blue")), task("green")
		blue.Serving, green.Serving = switches%2 == 0, switches%2 == 1
		s.Tasks = []Task{blue, green}
		return table(s)
	}
	p := start(t, sides())
	beforeDial(p, s, func(*backend) error {
		switches = min(switches+1, 2*maxAttempts)
		p.Set(sides())
		return nil
	})
	equal(t, "response", call(p, "POST http://h/ body").Body.String(), "/body")
	equal(t, "counts", fmt.Sprint(switches, failures(p)), "16 map[1:0/1]")
}

func TestFailures(t *testing.T) {
	client, leave := context.WithCancel(t.Context())
	defer leave()
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if q.Has("leave") {
			leave()
			<-r.Context().Done()
			return
		}
		w.Header()["Content-Type"], w.Header()[grpcStatus] = q["type"], q["header"]
		w.WriteHeader(must(strconv.Atoi(r.URL.Path[1:])))
		w.(http.Flusher).Flush()
		if q.Has("trailer") {
			w.Header().Set(http.TrailerPrefix+grpcStatus, q.Get("trailer"))
		}
	})
	p := start(t, table(service("web", port, "h,protocol=h2c", "h/denied,allow=10.0.0.0/8", "h/moved,redirect=/")))
	const grpc = "200?type=application/grpc"
	for path, want := range map[string]string{
		"404": "0/1", "500": "1/1", "denied": "", "moved": "", grpc: "1/1", grpc + "-web": "0/1",
		grpc + "&header=12": "1/1", grpc + "&header=5": "0/1", grpc + "&trailer=13": "1/1", grpc + "&trailer=0": "0/1",
	} {
		call(p, "http://h/"+path)
		equal(t, path, failures(p)[0], want)
	}
	p.handle(httptest.NewRecorder(), httptest.NewRequestWithContext(client, http.MethodGet, "http://h/?leave", nil))
	equal(t, "client has left", failures(p)[0], "0/1")
}

func TestCountersExpire(t *testing.T) {
	p, now := newPool("web"), time.Now()
	equal(t, "allocations", testing.AllocsPerRun(99, func() { p.count(1, time.Second, false, now) }), 0)
	equal(t, "total", p.take(now)[0].Total.Requests, 100)
	r := p.take(now.Add(10 * time.Second))[0]
	equal(t, "total and recent", fmt.Sprint(r.Total.Requests, r.Recent.Requests), "0 100")
	equal(t, "later", p.take(now.Add(11 * time.Second))[0].Recent.Requests, 0)
	equal(t, "counters", len(p.counters), 0)
}
