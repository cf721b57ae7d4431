//go:build docker

package executor

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
)

func TestDockerRunsCommandsAroundATask(t *testing.T) {
	d := newDockerRun(t)
	good := with(hooked(d.task("serve"), runspec.Spec{
		PostStart: []runspec.Hook{{Cmd: []string{"/probe", "exit", "0"}, User: "1000", WorkingDir: "/", Env: []string{"A=1"}}},
		PreStop:   []runspec.Hook{cmd("/probe", "serve")}, // never ends
	}), func(c *swarm.ContainerSpec) { c.StopGracePeriod = new(4 * time.Second) })
	bad := hooked(d.task("serve"), runspec.Spec{PostStart: []runspec.Hook{cmd("/probe", "say", "no database", "exit", "3")}})
	d.x.Set(set(good, bad), true)
	d.until(good.ID, taskstate.Running)
	if s := d.until(bad.ID, taskstate.Failed); !strings.HasSuffix(s.Err, "ended with exit code 3: no database") {
		t.Errorf("a command that fails: %+v", s)
	}
	began := time.Now()
	d.x.Set(set(desired(good, taskstate.Shutdown), bad), true)
	d.until(good.ID, taskstate.Shutdown)
	if took := time.Since(began); took < 3*time.Second || took > 10*time.Second {
		t.Errorf("stopped after %s: the command before it may take 3 s of the 4", took)
	}
}
