package inprocess

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/integration/harness"
	"shoal/raftstore/state"
	"shoal/worker/engine"
)

// next is the level of a version that does not exist yet; its daemons write what
// those of today do not know, once they may.
const next = state.Level + 1

// restart starts a machine's daemon anew, as a version of this level.
func (m *machine) restart(level int) {
	m.t.Helper()
	m.stop()
	m.level = level
	m.start()
}

// features asks m for the feature level of its cluster, or with POST to raise it.
func (m *machine) features(method string) (f api.Features, err error) {
	m.t.Helper()
	r, err := http.NewRequestWithContext(m.t.Context(), method, "http://shoal/shoal/v1/features", http.NoBody)
	if err != nil {
		return f, err
	}
	response, err := m.api.HTTPClient().Do(r)
	if err != nil {
		return f, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	if err != nil {
		return f, err
	}
	return f, json.Unmarshal(body, &f)
}

// finalize asks until it is done, or for a reason that stays.
func (m *machine) finalize() (f api.Features, err error) {
	m.t.Helper()
	harness.WaitFor(m.t, "an answer about the features", func() (string, bool) {
		f, err = m.features(http.MethodPost)
		return fmt.Sprint(err), err == nil || strings.Contains(err.Error(), "upgrade every manager") && !strings.Contains(err.Error(), "is unreachable")
	})
	return f, err
}

// A cluster is upgraded node by node, with the worker first, and one manager goes
// back in between. Nobody's containers notice, nor those of a manager that goes
// back too late: it is a worker's host still, and says what it needs.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 1)
	first, second, third, worker := c.machines[0], c.machines[1], c.machines[2], c.machines[3]
	harness.Create(t, first.api, harness.Spec("web", 8))
	c.converged(first, "web", 8)
	before := map[*machine][]engine.Container{}
	for _, m := range c.machines {
		before[m] = m.running()
	}
	worker.restart(next)
	third.restart(next)
	second.restart(next)
	c.awaitNodes(third, 3, 1)
	if _, err := third.finalize(); err == nil || !strings.Contains(err.Error(), first.name+" (node ") || strings.Contains(err.Error(), second.name+" (node ") {
		t.Errorf("finalized with %s of the old version: %v", first.name, err)
	}
	third.restart(state.Level) // nothing new has been written, so it can
	c.awaitNodes(second, 3, 1)
	third.restart(next)
	first.restart(next)
	c.awaitNodes(second, 3, 1)
	if f, err := second.finalize(); err != nil || f.Level != next || len(f.Nodes) != 3 {
		t.Fatalf("finalize: %+v, %v", f, err)
	}
	harness.Scale(t, second.api, "web", 9) // with entries of the new level in the log
	c.converged(second, "web", 9)

	first.restart(state.Level)
	harness.WaitFor(t, first.name+" to say that it is too old", func() (string, bool) {
		info, err := first.api.Info(t.Context())
		return fmt.Sprint(info.Swarm.Error, err), strings.Contains(info.Swarm.Error, "start shoal test or later")
	})
	late := newMachine(t, c.dir, 5, strings.TrimSuffix(first.addr, "1"))
	c.machines = append(c.machines, late)
	if err := late.tryJoin(second, second.token(swarm.NodeRoleManager)); err == nil || !strings.Contains(err.Error(), "start shoal test or later") {
		t.Errorf("a manager of the old version joins: %v", err)
	}
	late.join(second, swarm.NodeRoleWorker)
	if _, err := second.features(http.MethodGet); err != nil {
		t.Error(err)
	}
	first.restart(next)
	c.awaitNodes(second, 3, 2)
	for m, containers := range before {
		m.stillRuns(containers)
	}
}

func TestAWorkerBeforeTheLastReleaseCannotJoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	leader, worker := c.machines[0], c.machines[1]
	leader.init()
	worker.restart(api.OldestLevel - 1)
	if err := worker.tryJoin(leader, leader.token(swarm.NodeRoleWorker)); err == nil || !strings.Contains(err.Error(), "too old for this cluster: upgrade it") {
		t.Errorf("join: %v", err)
	}
	c.awaitNodes(leader, 1, 0)
	worker.restart(api.OldestLevel)
	worker.join(leader, swarm.NodeRoleWorker)
}
