//go:build docker

package observer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// workload is a kind of request that several clients send, one request after another.
type workload struct {
	name    string
	role    role
	clients int
	pause   time.Duration
	send    func(*client, context.Context, target) error
}

// Slow requests have no pause, so that some are open whenever a task is stopped.
var workloads = []workload{
	{name: "request", role: web, clients: 2, pause: 250 * time.Millisecond, send: (*client).quick},
	{name: "request", role: app, clients: 2, pause: 250 * time.Millisecond, send: (*client).quick},
	{name: "download", role: web, clients: 2, send: (*client).download},
	{name: "upload", role: app, clients: 3, send: (*client).upload},
}

// failurePause keeps a client whose requests fail at once from using up a processor.
const failurePause = 250 * time.Millisecond

// request is one attempt of a client.
type request struct {
	kind         string
	to           target
	began, ended time.Time
	err          error
}

func (r *request) String() string {
	return fmt.Sprintf("%s to %s, from %s to %s: %v", r.kind, r.to, clock(r.began), clock(r.ended), r.err)
}

func clock(at time.Time) string { return at.Format("15:04:05.000") }

// traffic runs the workloads, and records their requests.
type traffic struct {
	mu       sync.Mutex
	requests []*request
}

// start runs the workloads until the test ends. Each client uses the proxies in turn.
func (tr *traffic) start(t *testing.T, c *client, proxies []*lab.Host, routes release, workloads []workload) {
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for _, w := range workloads {
		host := routes.service(w.role).Host
		for first := range w.clients {
			clients.Go(func() {
				for turn := first; t.Context().Err() == nil; turn++ {
					to := target{proxy: proxies[turn%len(proxies)], host: host}
					if err := tr.record(t.Context(), c, w, to); err != nil {
						harness.Hold(t, failurePause)
					}
					harness.Hold(t, w.pause)
				}
			})
		}
	}
}

func (tr *traffic) record(ctx context.Context, c *client, w workload, to target) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	tr.mu.Lock()
	r := &request{kind: w.name, to: to, began: time.Now()}
	tr.requests = append(tr.requests, r)
	tr.mu.Unlock()

	err := w.send(c, ctx, to)

	tr.mu.Lock()
	defer tr.mu.Unlock()
	r.ended = time.Now()
	r.err = err
	return err
}

// collect waits for the end of all requests that have begun so far. It returns those that it has not returned before.
func (tr *traffic) collect(t *testing.T) []*request {
	t.Helper()
	tr.mu.Lock()
	begun := tr.requests
	tr.requests = nil
	tr.mu.Unlock()
	harness.Must(t, lab.WaitFor(t.Context(), harness.Patience, "the open requests", func() (string, bool) {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		isOpen := slices.ContainsFunc(begun, func(r *request) bool { return r.ended.IsZero() })
		return "an open request", !isOpen
	}))
	return begun
}
