package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
)

// unfinished sends the header with the content type in the query, and the body once release is closed.
func unfinished(release <-chan struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.URL.Query().Get("type"))
		_ = http.NewResponseController(w).Flush()
		select {
		case <-release:
			_, _ = io.WriteString(w, "whole")
		case <-r.Context().Done():
		}
	}
}

func TestWithdrawnTaskIsBusyUntilItsLastOrdinaryRequest(t *testing.T) {
	for name, withdraw := range map[string]func(*Service){
		"updated": func(s *Service) { s.Tasks[0].Serving = false },
		"pruned": func(s *Service) {
			s.Routes = nil
			s.Tasks[0].Serving = false
			s.Tasks[0].Unrouted = true
		},
	} {
		t.Run(name, func(t *testing.T) {
			download := make(chan struct{})
			port := application(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/events" {
					unfinished(nil)(w, r)
					return
				}
				unfinished(download)(w, r)
			})
			p := start(t, table(service("web", port, "a.test")))
			client := clientOf(t, listen(p, false), false)
			events := must(client.Get("http://a.test/events?type=text/event-stream"))
			defer events.Body.Close()
			file := must(client.Get("http://a.test/file?type=image/png"))
			defer file.Body.Close()
			equal(t, "busy while it serves", len(p.BusyTasks()), 0)

			s := service("web", port, "a.test")
			withdraw(&s)
			p.Set(table(s))
			equal(t, "busy", strings.Join(p.BusyTasks(), " "), "web.1")
			close(download)
			equal(t, "download", outcome(file, nil), "200 whole")
			eventually(t, "the stream does not count", func() bool { return len(p.BusyTasks()) == 0 })
		})
	}
}

func succeed(http.ResponseWriter, *http.Request) {}

func TestRequestsWaitDuringAnUpdate(t *testing.T) {
	port := application(t, succeed)
	for name, test := range map[string]struct {
		next Service
		want int
	}{
		"new task":         {service("web", port, "a.test"), http.StatusOK},
		"renamed service":  {service("site", port, "a.test"), http.StatusOK},
		"update has ended": {Service{ID: "web", Routes: service("web", port, "a.test").Routes}, http.StatusServiceUnavailable},
		"now restricted":   {service("site", port, "a.test,allow=203.0.113.0/24"), http.StatusServiceUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			updating := service("web", port, "a.test")
			updating.Tasks = nil
			updating.HoldTime = time.Hour
			test.next.Routes[0].ResponseHeaders = updating.Routes[0].ResponseHeaders
			p := start(t, table(updating))
			status := make(chan int)
			go func() { status <- call(p, "POST http://a.test/ body").Code }()
			eventually(t, "the request waits", func() bool { return p.Report().Services["web"].InFlight == 1 })
			p.Set(table(test.next))
			equal(t, "status", <-status, test.want)
		})
	}
}

func TestOutdatedTaskIsReachedOnItsFormerPort(t *testing.T) {
	closed := must(net.Listen("tcp", "127.0.0.1:0"))
	s := service("web", portOf(closed), "a.test")
	former := must(ingress.Parse(fmt.Sprint("a.test:", application(t, succeed))))
	equal(t, "close", closed.Close(), nil)
	p := start(t, table(s))
	equal(t, "outside an update", call(p, "POST http://a.test/ body").Code, http.StatusBadGateway)
	s.FormerPorts = map[string]uint16{former.Match(): former.Port}
	p.Set(table(s))
	equal(t, "during an update", call(p, "POST http://a.test/ body").Code, http.StatusOK)
}
