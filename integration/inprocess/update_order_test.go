package inprocess

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/integration/harness"
	"shoal/worker"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

const probePort = 8008

// probedEngine puts its containers in the test's network namespace, at the address of their machine.
type probedEngine struct {
	*enginetest.Fake
	addr netip.Addr
}

func (e probedEngine) Inspect(ctx context.Context, id string) (*engine.Container, error) {
	c, err := e.Fake.Inspect(ctx, id)
	if err == nil && c.State == engine.Running {
		c.PID = os.Getpid()
		c.Addrs = map[string][]netip.Addr{"bridge": {e.addr}}
	}
	return c, err
}

func (m *machine) workerEngine() worker.Engine {
	if m.hasStorage {
		return storageEngine{Fake: m.engine, root: m.dir}
	}
	if m.probesHost {
		return probedEngine{m.engine, netip.MustParseAddr(m.addr)}
	}
	return m.engine
}

// serveProbes responds to the HTTP probes of the machine's tasks.
func (m *machine) serveProbes(handler http.HandlerFunc) {
	m.t.Helper()
	l, err := net.Listen("tcp", fmt.Sprint(m.addr, ":", probePort))
	harness.Must(m.t, err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler, ReadHeaderTimeout: harness.Patience}}
	server.Start()
	m.t.Cleanup(server.Close)
	m.probesHost = true
	m.restart(m.level)
}

// runningTask returns the machine's running task of the service db, or the zero value.
func (m *machine) runningTask(via *machine) swarm.Task {
	m.t.Helper()
	tasks, err := harness.TasksOf(m.t, via.api, "db")
	harness.Must(m.t, err)
	for _, task := range tasks {
		if task.NodeID == m.id() && task.Status.State == swarm.TaskStateRunning {
			return task
		}
	}
	return swarm.Task{}
}

func TestUpdateReplacesThePrimaryLast(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 2)
	via := c.machines[0]
	var primary atomic.Pointer[machine]
	for _, m := range c.machines {
		m.serveProbes(func(w http.ResponseWriter, _ *http.Request) {
			if primary.Load() == m {
				w.Header().Set("Shoal-Update-Order", "last")
			}
		})
		c.awaitNodes(via, 1, 2)
	}
	spec := harness.Spec("db", 0, "serve")
	spec.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	readiness := &runspec.Probe{HTTP: &runspec.HTTPProbe{Port: probePort}, Period: time.Second, Timeout: time.Second}
	via.post("/services/create", api.ServiceSpec{ServiceSpec: spec, Run: &runspec.Spec{Probes: &runspec.Probes{Readiness: readiness}}})
	c.converged(via, "db", 3)

	first := slices.MinFunc(c.machines, func(a, b *machine) int { return strings.Compare(a.id(), b.id()) }) // in the usual order
	before := first.runningTask(via)
	primary.Store(first)
	harness.WaitFor(t, "the report of the primary", func() (string, bool) {
		task := first.runningTask(via)
		return task.ID, task.ID == before.ID && task.Version.Index > before.Version.Index
	})

	harness.Update(t, via.api, "db", func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Env = []string{"A=1"} })
	harness.WaitFor(t, "the replacement of the primary", func() (string, bool) {
		task := first.runningTask(via)
		return task.ID, task.ID != "" && task.ID != before.ID
	})
	last := first.runningTask(via)
	for _, m := range c.machines {
		task := m.runningTask(via)
		isUpdated := task.ID != "" && len(task.Spec.ContainerSpec.Env) > 0
		if !isUpdated || task.CreatedAt.After(last.CreatedAt) {
			t.Errorf("the primary on %s was replaced before the task on %s: %+v", first.name, m.name, task)
		}
	}
}
