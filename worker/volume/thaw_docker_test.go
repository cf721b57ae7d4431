//go:build docker

package volume

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"shoal/core/assignment"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine/enginetest"
)

func TestDockerPauseDuringAnExec(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	n.image = enginetest.Image(t)
	l, _ := n.active(directory)
	id := n.sh("/", "docker inspect -f {{.Id}} "+n.task("db.1", assignment.Volume{Location: l}))
	j := journal{Containers: []string{id}}
	f := findFreezer(id)

	// The daemon was killed after it had thawed the container.
	n.ok(n.engine.Pause(n.ctx, id))
	n.ok(f.set(f.thawed))
	n.ok(n.unpause(n.ctx, j))

	ctx, cancel := context.WithCancel(n.ctx)
	var execs sync.WaitGroup
	defer execs.Wait()
	defer cancel()
	execs.Go(func() {
		for ctx.Err() == nil {
			n.engine.Exec(ctx, id, container.ExecOptions{Cmd: []string{"/probe", "exit", "0"}})
		}
	})
	for range 8 {
		n.want("/", "docker inspect -f {{.State.Status}} "+id, "running")
		n.ok(n.engine.Pause(n.ctx, id))
		n.ok(n.unpause(n.ctx, j))
	}
}

// hangingEngine never responds to its first Unpause, and records how long the caller was willing to wait.
type hangingEngine struct {
	volumeEngine
	patience time.Duration
	onRetry  func()
}

func (e *hangingEngine) Unpause(ctx context.Context, id string) error {
	if e.patience != 0 {
		e.onRetry()
		return e.volumeEngine.Unpause(ctx, id)
	}
	deadline, _ := ctx.Deadline()
	e.patience = time.Until(deadline)
	<-ctx.Done()
	return ctx.Err()
}

func TestDockerContainerIsThawedAfterOneSecondIfTheEngineHangs(t *testing.T) {
	n := newNode(t)
	n.image = enginetest.Image(t)
	l, _ := n.active(directory)
	id := n.sh("/", "docker inspect -f {{.Id}} "+n.task("db.1", assignment.Volume{Location: l}))
	f := findFreezer(id)
	var states []string
	hanging := &hangingEngine{
		volumeEngine: n.engine,
		onRetry:      func() { states = append(states, n.sh("/", "cat "+f.path)) },
	}
	n.Agent.engine = hanging
	n.ok(n.engine.Pause(n.ctx, id))

	n.ok(n.unpauseContainer(n.ctx, id))
	if hanging.patience > time.Second {
		t.Errorf("the container was frozen for %v", hanging.patience)
	}
	if len(states) == 0 || states[0] != f.thawed {
		t.Errorf("the cgroup's states before further attempts are %q, want %q first", states, f.thawed)
	}
	n.want("/", "docker inspect -f {{.State.Status}} "+id, "running")
}
