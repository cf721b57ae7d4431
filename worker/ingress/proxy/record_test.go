package proxy

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
)

func TestRequestIDs(t *testing.T) {
	var accessLog bytes.Buffer
	p := New(Config{AccessLog: &accessLog})
	tab := table(service("web", application(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/own" {
			w.Header().Set(requestIDHeader, "of-the-task")
		}
		echo(w, r)
	}), "a.test"))
	tab.Settings.AccessLog = true
	p.Set(tab)
	seen := map[string]bool{}
	for _, headers := range [][]string{
		nil,
		{"X-Request-Id:"},
		{"X-Request-Id:a b"},
		{"X-Request-Id:\u009b2J"},
		{"X-Request-Id:" + strings.Repeat("a", 129)},
		{"X-Request-Id:a", "X-Request-Id:b"},
		{"X_request_id:a"},
		{"Connection:X-Request-Id"},
	} {
		h := call(p, "http://a.test/", headers...).Header()
		id := strings.Join(h[requestIDHeader], ",")
		if len(id) != 32 || seen[id] || h.Get("Got-X-Request-Id") != id || h["Got-X_request_id"] != nil || !strings.Contains(accessLog.String(), id) {
			t.Errorf("%q: %v", headers, h)
		}
		seen[id] = true
	}
	h := call(p, "http://a.test/", "X-Request-Id:Root=1-ab").Header()
	equal(t, "the client's ID", h.Get(requestIDHeader)+" "+h.Get("Got-X-Request-Id"), "Root=1-ab Root=1-ab")
	equal(t, "the task's ID", strings.Join(call(p, "http://a.test/own").Header()[requestIDHeader], ","), "of-the-task")
	equal(t, "the ID without a route", len(call(p, "http://b.test/").Header().Get(requestIDHeader)), 32)
}

// recorded returns "requests failures held" by route, and the logged requests.
func recorded(p *Proxy) (counts map[string]string, logged []usage.LoggedRequest) {
	batch := p.journal.next("", true, time.Now())
	sums := map[string]usage.RequestSums{}
	counts = map[string]string{}
	for _, m := range batch.Minutes {
		key := m.ServiceID + " " + m.Route
		sum := sums[key]
		sum.Add(m.RequestSums)
		sums[key] = sum
		counts[key] = fmt.Sprint(sum.Count, sum.Failures, sum.Held)
	}
	return counts, batch.Requests
}

func TestRequestsAreRecordedByWhatClientsGot(t *testing.T) {
	port := application(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/error;secret":
			w.WriteHeader(http.StatusInternalServerError)
		case "/missing":
			w.WriteHeader(http.StatusNotFound)
		case "/short":
			w.Header().Set("Content-Length", "10")
		}
	})
	closed := must(net.Listen("tcp", "127.0.0.1:0"))
	closed.Close()
	empty := service("empty", port, "empty.test")
	empty.Tasks = nil
	p := start(t, table(service("web", port, "a.test", "a.test/private,allow=10.0.0.0/8"), service("closed", portOf(closed), "closed.test"), empty))
	for url := range strings.FieldsSeq("a.test/ a.test/missing a.test/error;secret?token=secret a.test/short a.test/private closed.test/ empty.test/ other.test/") {
		call(p, "http://"+url)
	}
	p.Set(table(service("next", port, "a.test")))
	call(p, "http://a.test/")

	counts, logged := recorded(p)
	equal(t, "counts", fmt.Sprint(counts),
		"map[closed closed.test:1 1 0 empty empty.test:1 1 0 next a.test:1 0 0 web a.test:4 2 0 web a.test/private:1 0 0]")
	var lines []string
	for _, r := range logged {
		lines = append(lines, fmt.Sprint(r.Status, " ", r.Host, r.Path, " ", r.TaskID, " ", r.Reason))
	}
	equal(t, "log", strings.Join(lines, "\n"), "500 a.test/error web.1 \n200 a.test/short web.1 the response broke off\n"+
		"502 closed.test/  the task refused the connection\n503 empty.test/  no task was ready")
}

func TestHeldRequestsAreRecordedWithTheirWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asleep := service("web", 80, "a.test")
		asleep.Tasks = nil
		asleep.Wake = true
		p := start(t, table(asleep))
		for _, patience := range []time.Duration{abandonTime / 2, 40 * time.Second, time.Hour} {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			p.handle(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "http://a.test/", nil))
			cancel()
		}
		counts, logged := recorded(p)
		equal(t, "counts", counts["web a.test"], "3 2 3")
		equal(t, "log", fmt.Sprint(len(logged), logged[0].Status, logged[0].Latency, logged[1].Status, logged[1].Latency), "2 499 40s 503 1m0s")
	})
}

func TestStreamIsRecordedWhenItBegins(t *testing.T) {
	p := start(t, table(service("web", application(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}), "a.test")))
	res := must(clientOf(t, listen(p, false), false).Get("http://a.test/"))
	defer res.Body.Close()
	counts, _ := recorded(p)
	equal(t, "counts", counts["web a.test"], "1 0 0")
}

func TestJournalIsBoundedAndCountsEverything(t *testing.T) {
	j, now := newJournal(), time.Now()
	fail := func(serviceID string) {
		j.add(endedRequest{key: usage.RouteKey{ServiceID: serviceID}, at: now, hasFailed: true, logged: &usage.LoggedRequest{ServiceID: serviceID}})
	}
	for range 2 * logBurst {
		fail("noisy")
	}
	fail("quiet")
	fail("quiet")
	first := j.next("", false, now)
	equal(t, "logged", len(first.Requests), logBurst+2)
	equal(t, "omitted", first.Requests[logBurst-1].Omitted, logBurst)

	for range 2 * maxMinutes { // without a daemon
		now = now.Add(time.Minute)
		fail("noisy")
	}
	again := j.next("", false, now)
	equal(t, "repeated", again.Repeated && !first.Repeated && again.ID == first.ID, true)
	second := j.next(first.ID, false, now)
	equal(t, "minutes", len(second.Minutes), maxMinutes)
	equal(t, "requests of the last minute", second.Minutes[maxMinutes-1].Count, maxMinutes+1)
	equal(t, "logged", len(second.Requests), maxLogged)
	equal(t, "omitted", second.Requests[maxLogged-1].Omitted, 2*maxMinutes-maxLogged)
	equal(t, "last batch", j.next(second.ID, false, now), nil)
}
