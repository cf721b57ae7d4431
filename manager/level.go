package manager

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

const (
	// PathLevel is where any node says which version of shoal it runs.
	PathLevel = "/rpc/level"
	// pathFeatures is where users see the cluster's feature level, and raise it.
	pathFeatures = "/shoal/v1/features"
)

const (
	// levelEvery is how often the leader looks whether all managers are upgraded.
	levelEvery = time.Minute
	// levelTimeout is how long a node may take to report its level.
	levelTimeout = noderpc.CallTime
	// finalizeAfter is how long it can be undone then, as nothing new is written.
	finalizeAfter = 24 * time.Hour
)

// levels owns the feature level of the cluster.
type levels struct {
	*local
	nodes *nodeClient
}

// raiseLevel has the cluster use what a new version of shoal brought, once every
// manager has had that version for a while. Until then each can go back.
func (l *levels) raiseLevel(ctx context.Context) error {
	for {
		if cluster := l.store.View().Cluster(); cluster != nil && cluster.CurrentLevel() < l.cfg.Level {
			if _, err := l.agree(ctx, l.store, false); err != nil {
				return err
			}
		}
		if err := l.tryOut(ctx); err != nil {
			return err
		}
		if err := backoff.Pause(ctx, levelEvery); err != nil {
			return err
		}
	}
}

// agree asks all managers what they run, and writes down what follows.
func (l *levels) agree(ctx context.Context, store controller.Store, atOnce bool) ([]api.NodeRelease, error) {
	said := l.releases(ctx, l.store.View())
	return said, store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		return planLevel(v, said, l.own(), time.Now(), atOnce), nil
	})
}

// tryOut writes what only a daemon of the next level knows; see state.Trial.
func (l *levels) tryOut(ctx context.Context) error {
	return l.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if c := v.Cluster(); c == nil || c.CurrentLevel() <= state.Level || c.Trial != "" {
			return nil, nil
		}
		next := *v.Cluster()
		next.Trial = l.nodeID
		return []state.Change{state.Put(&state.Trial{ID: l.nodeID}), state.Put(&next)}, nil
	})
}

func (l *levels) own() api.Release { return api.Release{Version: l.cfg.Version, Level: l.cfg.Level} }

func isManager(n *state.Node) bool {
	return n.Spec.Role == swarm.NodeRoleManager || n.CurrentRole() == swarm.NodeRoleManager
}

// planLevel raises the cluster's feature level to that of its oldest manager, at
// once or when that has been so for finalizeAfter. A manager that does not answer
// may be of any level.
func planLevel(v *state.View, said []api.NodeRelease, own api.Release, now time.Time, atOnce bool) []state.Change {
	c := v.Cluster()
	lowest, known := own.Level, map[string]bool{}
	for _, n := range said {
		if n.Err == "" {
			known[n.ID] = true
			lowest = min(lowest, n.Level)
		}
	}
	all := true
	for n := range v.Nodes() {
		all = all && (!isManager(n) || known[n.ID])
	}
	next := *c
	switch {
	case lowest <= c.CurrentLevel():
		next.FeatureReadyAt = time.Time{}
	case !all:
	case atOnce || !c.FeatureReadyAt.IsZero() && now.Sub(c.FeatureReadyAt) >= finalizeAfter:
		next.FeatureLevel, next.FeatureVersion, next.FeatureReadyAt = lowest, own.Version, time.Time{}
		control.EncryptOnFinalization(c, &next)
	case c.FeatureReadyAt.IsZero():
		next.FeatureReadyAt = now.UTC().Round(0)
	}
	if next.FeatureLevel == c.FeatureLevel && next.FeatureReadyAt.Equal(c.FeatureReadyAt) {
		return nil
	}
	return []state.Change{state.Put(&next)}
}

// releases asks every manager what it runs.
func (l *levels) releases(ctx context.Context, v *state.View) (list []api.NodeRelease) {
	managers := slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *state.Node) bool { return !isManager(n) })
	for i, r := range noderpc.Each(ctx, noderpc.Fanout[*state.Node]{Nodes: managers}, l.releaseOf) {
		list = append(list, api.NodeRelease{ID: managers[i].ID, Hostname: managers[i].Description.Hostname, Release: r.Value})
		if r.Err != nil {
			list[i].Err = r.Err.Error()
		}
	}
	return list
}

func (l *levels) releaseOf(ctx context.Context, n *state.Node) (r api.Release, err error) {
	if n.ID == l.nodeID {
		return l.own(), nil
	}
	if l.nodes.byAddr == nil {
		return r, fmt.Errorf("cannot contact node %s: %w", n.ID, errdefs.ErrUnavailable)
	}
	return askRelease(ctx, l.nodes.byAddr, n)
}

func askRelease(ctx context.Context, transport http.RoundTripper, n *state.Node) (api.Release, error) {
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	r, err := noderpc.Call[api.Release](ctx, transport.RoundTrip, noderpc.Get(n.DialAddr(), PathLevel), 1<<10)
	switch {
	case noderpc.IsUnreachable(err):
		err = fmt.Errorf("node %s is unreachable at %s: %w: %w", n.ID, n.Addr, err, errdefs.ErrUnavailable)
	case err != nil:
		err = apierr.Unavailable("node %s returned an error: %v", n.ID, err)
	}
	return r, err
}

// checkLevel refuses a node as a manager that does not understand what the
// cluster's log may hold.
func (l *levels) checkLevel(ctx context.Context, nodeID string) error {
	v := l.store.View()
	if v.Node(nodeID) == nil {
		return nil
	}
	r, err := l.releaseOf(ctx, v.Node(nodeID))
	if err != nil {
		return err
	}
	if err := v.Cluster().Readable(r.Level); err != nil {
		return fmt.Errorf("node %s: %w: %w", nodeID, err, errdefs.ErrFailedPrecondition)
	}
	return nil
}

// features answers what the cluster's feature level is and, to a POST, raises it.
func (l *levels) features(_ http.ResponseWriter, r *http.Request) (api.Features, error) {
	if l.store.View().Cluster() == nil {
		return api.Features{}, errNoLeader
	}
	var said []api.NodeRelease
	if r.Method == http.MethodPost {
		before := l.store.View().Cluster().CurrentLevel()
		var err error
		if said, err = l.agree(r.Context(), apiStore{l.store, l.log}, true); err == nil && l.store.View().Cluster().CurrentLevel() == before {
			err = notYet(said, before)
		}
		if err != nil {
			return api.Features{}, err
		}
	} else {
		said = l.releases(r.Context(), l.store.View())
	}
	c := l.store.View().Cluster()
	answer := api.Features{Level: c.CurrentLevel(), Nodes: said}
	if !c.FeatureReadyAt.IsZero() {
		answer.Next, answer.At = l.cfg.Level, c.FeatureReadyAt.Add(finalizeAfter)
		for _, n := range said {
			if n.Err == "" {
				answer.Next = min(answer.Next, n.Level)
			}
		}
	}
	return answer, nil
}

// notYet says why the cluster stays on its level; nil: there is nothing above it.
func notYet(said []api.NodeRelease, level int) error {
	var why []string
	later := false
	for _, n := range said {
		switch {
		case n.Err != "":
			why = append(why, n.Err)
		case n.Level <= level:
			why = append(why, fmt.Sprintf("%s (node %s) runs shoal %s", n.Hostname, n.ID, n.Version))
		default:
			later = true
		}
	}
	if !later {
		return nil
	}
	return apierr.Precondition("upgrade every manager before finalizing: %s", strings.Join(why, "; "))
}
