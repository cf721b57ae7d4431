package node

import (
	"context"
	"os"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/host/hostinfo"
	"shoal/manager"
)

// announceTimeout allows for one unreachable manager and an election.
const announceTimeout = 5 * time.Second

// lowerOOMScore gives the daemon, and the helpers that it starts, the score of Docker's own unit.
// A score that the operator has set stays.
func (n *Node) lowerOOMScore() {
	if !n.cfg.Daemon {
		return
	}
	const file = "/proc/self/oom_score_adj"
	score, err := os.ReadFile(file)
	if err == nil && string(score) == "0\n" {
		err = os.WriteFile(file, []byte("-500"), 0)
	}
	if err != nil {
		n.log.Info("cannot lower the daemon's OOM score; tasks still get a higher one", "error", err)
	}
}

// announceRestart asks the leader to wait for the next daemon, provided that the containers keep running.
func (n *Node) announceRestart(ctx context.Context) {
	m, _ := n.current()
	if !n.cfg.Daemon || m == nil || m.sessionHealth().Level != api.OK {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	if hostinfo.ContainersStopping(ctx) || n.engineHealth(ctx).Level != api.OK {
		n.log.Info("the host or the engine is stopping; not announcing a restart")
		return
	}
	announce := func() error { return m.rpc(ctx, manager.PathRestart, m.boot.Load(), nil) }
	err := announce()
	for errdefs.IsUnavailable(err) && m.sessionHealth().Level == api.OK && backoff.Pause(ctx, 200*time.Millisecond) == nil {
		err = announce()
	}
	if err != nil {
		n.log.Info("failed to announce the restart; the usual heartbeat timeout applies", "error", err)
	}
}

func (m *member) unusedImages(ctx context.Context, images []assignment.Image) (ids []string, err error) {
	err = m.rpc(ctx, assignment.UnusedImagesPath, images, &ids)
	return ids, err
}
