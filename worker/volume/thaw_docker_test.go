//go:build docker

package volume

import (
	"context"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api/assignment"
	"shoal/internal/tiertest"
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
