package provision

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/notify"
	"shoal/internal/backoff"
)

const (
	// firstNodeTime is how long a failing proxy or service takes to be listed as a problem.
	firstNodeTime = 75 * time.Second
	// listPatience outlasts an election.
	listPatience = 30 * time.Second
)

// problemWatch finds the critical problems that a cluster did not have at first.
type problemWatch struct {
	list  func(context.Context) ([]api.Problem, error)
	known map[string]bool // by ID; nil until the first list
}

// watchProblems waits after the first node of a cluster with routes, because the
// others would be upgraded before a problem has outlasted its grace period.
func (u *upgrade) watchProblems(ctx context.Context, h *host, isFirst bool) error {
	if isFirst && len(u.outdated) > 1 && u.hasRoutes(ctx) {
		u.progress(h, "watching for new problems for %s", firstNodeTime)
		if err := backoff.Pause(ctx, firstNodeTime); err != nil {
			return err
		}
	}
	return u.problems.check(ctx)
}

func (u *upgrade) hasRoutes(ctx context.Context) bool {
	list, err := u.manager.ListRoutes(ctx)
	return err == nil && len(list.Routes) > 0
}

func (w *problemWatch) check(ctx context.Context) error {
	problems, err := w.listPatiently(ctx)
	switch {
	case errdefs.IsNotFound(err): // managers before version 1.1 have no list
		return nil
	case err != nil:
		return fmt.Errorf("list the problems: %w", err)
	}
	critical := map[string]bool{}
	for _, p := range problems {
		// The node's own checks have seen a leader, and a lost quorum stays listed for a moment after a restart.
		if p.Severity != notify.Critical || p.Kind == notify.QuorumLost {
			continue
		}
		if w.known != nil && !w.known[p.ID] {
			return fmt.Errorf("the cluster has a new critical problem: %s; see 'shoal problems'", p.Summary)
		}
		critical[p.ID] = true
	}
	if w.known == nil {
		w.known = critical
	}
	return nil
}

func (w *problemWatch) listPatiently(ctx context.Context) ([]api.Problem, error) {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	for {
		problems, err := w.list(ctx)
		if err == nil || errdefs.IsNotFound(err) || backoff.Pause(ctx, pollInterval) != nil {
			return problems, err
		}
	}
}
