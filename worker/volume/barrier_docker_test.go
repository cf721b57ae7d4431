//go:build docker

package volume

import (
	"context"
	"sync"
	"testing"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/worker/engine/enginetest"
)

func TestDockerWriterOfSharedStorageIsPausedUntilAnotherNodeHasCopied(t *testing.T) {
	n := newNode(t)
	n.image = enginetest.Image(t)
	held, _ := n.active(directory)
	name := n.task("web.1", assignment.Volume{Location: held})
	ended := make(chan error, 1)
	go func() {
		_, err := n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Held: []volumespec.Location{held}, Barrier: "b"}, nil)
		ended <- err
	}()
	status := "docker inspect -f {{.State.Status}} " + name

	n.ok(n.Advance(n.ctx, volumerpc.Advance{Barrier: "b", Stage: volumerpc.Prepared}))
	n.want("/", status, "running")
	n.ok(n.Advance(n.ctx, volumerpc.Advance{Barrier: "b", Stage: volumerpc.Captured}))
	n.want("/", status, "paused")

	releasing, cancel := context.WithCancel(n.ctx)
	var leader sync.WaitGroup
	leader.Go(func() { _ = n.Advance(releasing, volumerpc.Advance{Barrier: "b", Stage: volumerpc.Released}) }) // it ends only when cancelled
	n.ok(<-ended)
	cancel()
	leader.Wait()
	n.want("/", status, "running")
}
