// Package managertest runs the leader's controllers and API on any store, wired as in production.
package managertest

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/volumerpc"
	"shoal/manager/api"
	"shoal/manager/controller"
	"shoal/manager/leader"
	"shoal/manager/remote/top"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// Config describes a leader. Only Store is required: by default, nodes do not respond.
type Config struct {
	leader.Config
	API     api.Config
	Workers controller.Controller // simulates the nodes for as long as the term lasts
	Without []string              // names of controllers whose part the test plays itself
}

// Term is a running leader.
type Term struct {
	http.Handler // the API, without authorization
	Runner       *controller.Runner
	Registry     *prometheus.Registry
	// Stop ends the term, which otherwise ends with the test.
	Stop func()
}

// Start begins a term. The test fails if a controller stops, or misses a change.
func Start(t testing.TB, c Config) *Term {
	t.Helper()
	registry, mux := prometheus.NewRegistry(), http.NewServeMux()
	c.Registerer, c.API.Store = registry, c.Store
	c.Log = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	l, err := leader.New(withDefaults(c.Config), c.API)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range l.API.Routes() {
		mux.Handle(r.Method+" "+r.Pattern, r.Handler)
	}
	for _, name := range c.Without {
		delete(l.Controllers, name)
	}
	if c.Workers != nil {
		l.Controllers["workers"] = c.Workers
	}
	for name, run := range l.Controllers {
		l.Controllers[name] = mustKeepRunning(t, name, run)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.Run(ctx) })
	stop := sync.OnceFunc(func() {
		cancel()
		running.Wait()
		if n := Sum(t, registry, "shoal_controller_missed_changes_total"); n > 0 {
			t.Errorf("controllers missed %v changes; the log names the objects", n)
		}
	})
	t.Cleanup(stop)
	return &Term{Handler: mux, Runner: l.Runner, Registry: registry, Stop: stop}
}

// mustKeepRunning reports the errors and panics after which the runner restarts a controller.
func mustKeepRunning(t testing.TB, name string, run controller.Controller) controller.Controller {
	return func(ctx context.Context) (err error) {
		defer func() {
			if ctx.Err() == nil {
				t.Errorf("controller %s stopped: %v", name, err)
			}
		}()
		return run(ctx)
	}
}

func withDefaults(c leader.Config) leader.Config {
	if c.Agent == nil {
		c.Agent = func(nodeID string) volumerpc.Agent { return volumerpc.NewClient(offline{}, nodeID) }
	}
	if c.Usage == nil {
		c.Usage = top.NewNodes(offline{}).Report
	}
	if c.Tail == nil {
		c.Tail = func(context.Context, *state.Task, int) ([]string, error) { return nil, nil }
	}
	if c.HostNetworks == nil {
		c.HostNetworks = func(context.Context) []allocator.HostNetwork { return nil }
	}
	if c.Signals == nil {
		c.Signals = offline{}
	}
	return c
}

type offline struct{}

func (offline) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("the test has no network")
}

// Sum adds up the series of a counter or a gauge, which must exist.
func Sum(t testing.TB, registry prometheus.Gatherer, name string) (sum float64) {
	t.Helper()
	families, err := registry.Gather()
	for _, family := range families {
		if family.GetName() != name {
			continue
		}
		for _, m := range family.GetMetric() {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
		return sum
	}
	t.Errorf("metric %s is missing: %v", name, err)
	return 0
}
