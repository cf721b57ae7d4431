package inprocess

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/raftstore"
)

// lowDiskCluster returns a cluster of one manager and a function that fills or frees its disk.
func lowDiskCluster(t *testing.T) (c *cluster, setLow func(bool)) {
	t.Helper()
	c = newCluster(t, 1)
	m := c.machines[0]
	var low atomic.Bool
	m.stop()
	m.tuneStore = func(cfg *raftstore.Config) {
		cfg.FreeSpace = func() (free, total uint64, err error) {
			if low.Load() {
				return 1 << 30, 1 << 40, nil
			}
			return 1 << 39, 1 << 40, nil
		}
	}
	m.start()
	m.init()
	return c, func(want bool) {
		low.Store(want)
		harness.WaitFor(t, "the manager to see its free space", func() (string, bool) {
			out, _ := m.shoal("status")
			return out, strings.Contains(out, "1024 MiB free") == want
		})
	}
}

func TestLowDiskRefusesOnlyNewUserObjects(t *testing.T) {
	t.Parallel()
	c, setLow := lowDiskCluster(t)
	m := c.machines[0]
	harness.Create(t, m.api, harness.Spec("web", 1))
	m.typed("a", "config", "create", "old", "-")
	m.deploy("book", stackspec.Deploy{Spec: guestbook(harness.Image, "secret")})
	setLow(true)

	value := swarm.ConfigSpec{Name: "new", Data: []byte("a")}
	creates := map[string]any{
		"/services/create": harness.Spec("new", 1), "/configs/create": value, "/secrets/create": value,
		"/networks/create":     network.CreateRequest{Name: "new", CreateOptions: network.CreateOptions{Driver: "overlay"}},
		"/shoal/v1/stacks/new": stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: harness.Spec("new_web", 1)}}}},
	}
	for path, body := range creates {
		if code, text := m.call(http.MethodPost, path, body, nil); code < 400 || !strings.Contains(text, "nearly full") {
			t.Errorf("POST %s with low disk space: %d %s", path, code, text)
		}
	}
	for _, command := range []string{
		"service scale -d web=0", "service rollback -d web", "join-token -q --rotate worker",
		"stack rm book", "service rm web", "config rm old", "node update --availability drain h1",
	} {
		before := len(m.audits())
		m.typed("", strings.Fields(command)...)
		if len(m.audits()) == before {
			t.Errorf("%s left no audit record", command)
		}
	}
	setLow(false)
	for path, body := range creates {
		if code, text := m.call(http.MethodPost, path, body, nil); code >= 300 {
			t.Errorf("POST %s after freeing space: %d %s", path, code, text)
		}
	}
}

func TestLowDiskKeepsControllersRunning(t *testing.T) {
	t.Parallel()
	c, setLow := lowDiskCluster(t)
	m := c.machines[0]
	for _, name := range []string{"web", "other"} {
		m.typed("", "service", "create", "-d", "--no-resolve-image", "--restart-delay=1ms", "--update-failure-action=rollback", "--rollback-monitor=1ms", "--name", name, harness.Image)
		c.converged(m, name, 1)
	}
	setLow(true)
	m.typed("", "service", "update", "-d", "--no-resolve-image", "--image=missing:1", "web")
	harness.WaitFor(t, "the automatic rollback", func() (string, bool) {
		s, _, err := m.api.ServiceInspectWithRaw(t.Context(), "web", swarm.ServiceInspectOptions{})
		return fmt.Sprint(s.UpdateStatus, err), s.UpdateStatus != nil && s.UpdateStatus.State == swarm.UpdateStateRollbackCompleted
	})
	killed := c.containers("other")[0]
	m.engine.Kill(killed, 1, false)
	harness.WaitFor(t, "a replacement container", func() (string, bool) {
		ids := c.containers("other")
		return fmt.Sprint(ids), len(ids) == 1 && ids[0] != killed
	})
}
