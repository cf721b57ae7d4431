package inprocess

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/hashicorp/raft"

	"shoal/integration/harness"
	"shoal/raftstore"
)

// Managers whose files are damaged come back by themselves: the others give them
// the state. Afterwards each has all of it, and its vote.
func TestDamagedManagersAreRefilled(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	harness.Create(t, c.machines[0].api, harness.Spec("before", 3))
	c.converged(c.machines[0], "before", 3)
	for i, damage := range []func(raft string) error{
		func(raft string) error { return os.Truncate(filepath.Join(raft, "raft.db"), 20_000) },
		os.RemoveAll,
	} {
		m, other := c.machines[i], c.machines[2]
		running, id := len(m.engine.Containers()), m.id()
		given := func() int { return strings.Count(c.logs(), `msg="Raft membership changed" step=promote node=`+id) }
		votes := given()
		m.stop()
		if err := damage(filepath.Join(m.dir, "state", "raft")); err != nil {
			t.Fatal(err)
		}
		m.start()
		harness.WaitFor(t, m.name+" to be given a vote again", func() (string, bool) { return m.log(1000), given() > votes })
		c.awaitNodes(other, 3, 0)
		if n := len(m.engine.Containers()); n != running {
			t.Errorf("%s has %d containers, it had %d", m.name, n, running)
		}
	}
	// Without the third, each of the two is needed.
	c.machines[2].stop()
	harness.WaitFor(t, "the two to go on", func() (string, bool) {
		_, err := c.machines[0].api.ServiceCreate(t.Context(), harness.Spec("after", 1), swarm.ServiceCreateOptions{})
		return fmt.Sprint(err), err == nil || errdefs.IsAlreadyExists(err)
	})
	services, err := c.machines[1].api.ServiceList(t.Context(), swarm.ServiceListOptions{})
	if err != nil || len(services) != 2 {
		t.Errorf("%d services, %v", len(services), err)
	}
}

// logs is what all machines have logged.
func (c *cluster) logs() string {
	var all strings.Builder
	for _, m := range c.machines {
		all.WriteString(m.log(1 << 30))
	}
	return all.String()
}

// failingLogs fails one write when told to.
type failingLogs struct {
	raft.LogStore
	fail *atomic.Bool
}

func (f failingLogs) StoreLogs(logs []*raft.Log) error {
	if f.fail.Swap(false) {
		return syscall.EIO
	}
	return f.LogStore.StoreLogs(logs)
}

func TestSoleManagerSurvivesDiskFaults(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	m := c.machines[0]
	var fail atomic.Bool
	m.stop()
	m.tuneStore = func(cfg *raftstore.Config) {
		cfg.WrapLogs = func(logs raft.LogStore) raft.LogStore { return failingLogs{logs, &fail} }
	}
	m.start()
	m.init()

	m.typed("", "service", "create", "-d", "--no-resolve-image", "--restart-delay=1ms", "--name=web", harness.Image)
	c.converged(m, "web", 1)
	fail.Store(true)
	m.engine.Kill(c.containers("web")[0], 1, false) // storing its status fails
	harness.WaitFor(t, "the manager to restart", func() (string, bool) {
		return m.log(1000), strings.Contains(c.logs(), "manager stopped; restarting it")
	})
	c.converged(m, "web", 1)
	if strings.Contains(c.logs(), "node stopped") {
		t.Error("a write error restarted the whole node")
	}

	m.stop()
	db, err := os.OpenFile(filepath.Join(m.dir, "state", "raft", "raft.db"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Write(make([]byte, 512)); errors.Join(err, db.Close()) != nil {
		t.Fatal("cannot overwrite the first meta page")
	}
	m.start()
	harness.WaitFor(t, "status to suggest recovery", func() (string, bool) {
		out, _ := m.shoal("status")
		return out, strings.Contains(out, "run `shoal recover`, which may lose the last write")
	})
	if code, text := m.call(http.MethodPost, "/shoal/v1/recover", nil, nil); code != http.StatusOK {
		t.Fatalf("recover: %d %s", code, text)
	}
	c.converged(m, "web", 1)
}
