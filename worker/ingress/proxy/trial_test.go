package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"testing"

	"shoal/api/usage"
)

// scripted responds as its query says. Before it hangs, it sends on hanging.
func scripted(hanging chan<- struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if q.Has("status") {
			w.Header()["Content-Type"] = q["type"]
			w.WriteHeader(must(strconv.Atoi(q.Get("status"))))
			fmt.Fprint(w, "start")
			w.(http.Flusher).Flush()
		}
		switch {
		case q.Has("trailer"):
			w.Header().Set(http.TrailerPrefix+grpcStatus, q.Get("trailer"))
		case q.Has("cut"):
			panic(http.ErrAbortHandler)
		case q.Has("hang"):
			hanging <- struct{}{}
			<-r.Context().Done()
		}
	}
}

func TestTrials(t *testing.T) {
	const events, grpc = "status=200&type=text/event-stream", "status=200&type=application/grpc"
	for query, want := range map[string]struct {
		open, failures uint64
		trial          usage.Trial
	}{
		"status=200":            {0, 0, usage.Trial{Started: 1}},
		"status=404":            {0, 0, usage.Trial{Started: 1, Rejected: 1}},
		"status=200&cut":        {0, 1, usage.Trial{Started: 1, Broken: 1}},
		"status=500&cut":        {0, 1, usage.Trial{Started: 1}},
		"status=200&cut&sticky": {0, 1, usage.Trial{}},
		"hang":                  {1, 0, usage.Trial{Started: 1, Abandoned: 1}},
		"status=200&hang":       {1, 0, usage.Trial{Started: 1, Abandoned: 1}},
		events + "&hang":        {0, 0, usage.Trial{Started: 1}},
		events + "&cut":         {0, 1, usage.Trial{Started: 1, Broken: 1}},
		grpc + "&trailer=0":     {0, 0, usage.Trial{Started: 1}},
		grpc + "&trailer=5":     {0, 0, usage.Trial{Started: 1, Rejected: 1}},
		grpc + "&cut":           {0, 1, usage.Trial{Started: 1}},
	} {
		for _, protocol := range []string{"http", "h2c"} {
			t.Run(protocol+"/"+query, func(t *testing.T) {
				hanging := make(chan struct{}, 1)
				s := service("web", application(t, scripted(hanging)), "h,sticky=true,protocol="+protocol)
				s.CanaryWeight = 100
				s.Tasks = []Task{candidate(task("new"))}
				p := start(t, table(s))
				client := clientOf(t, listen(p, false), protocol == "h2c")
				var total usage.Counts
				takeOpen := func() (open uint64) {
					for _, r := range p.TakeRequests() {
						total.Add(r.Total)
						open += r.Open.Older(0)
					}
					return open
				}
				ctx, leave := context.WithCancel(t.Context())
				defer leave()
				req := must(http.NewRequestWithContext(ctx, http.MethodGet, "http://h/?"+query, nil))
				q := req.URL.Query()
				if q.Has("sticky") {
					req.AddCookie(&http.Cookie{Name: "shoal_" + opaque("web"), Value: opaque("new")})
				}
				responded := make(chan struct{})
				go func() {
					res, err := client.Do(req)
					close(responded)
					if err == nil {
						io.Copy(io.Discard, res.Body)
						res.Body.Close()
					}
				}()
				if q.Has("status") {
					<-responded
				}
				if q.Has("hang") {
					<-hanging
					equal(t, "open", takeOpen(), want.open)
					leave()
				}
				eventually(t, "the request to end", func() bool { return p.Report().Services["web"].InFlight == 0 })
				equal(t, "open at the end", takeOpen(), 0)
				equal(t, "requests", total.Requests, 1)
				equal(t, "failures", total.Failures, want.failures)
				equal(t, "trial", total.Trial, want.trial)
			})
		}
	}
}
