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
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/migrate"
	"shoal/manager/plan/query"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// upgradeSteps are the two ways from an older cluster to this version.
const upgradeSteps = `either upgrade every node to 1.2.0 and run "shoal cluster finalize" first, ` +
	"or replace all daemons together: this one starts once the older ones have stopped"

// startCheckTimeout is how long an unreachable manager may delay the start of a daemon.
const startCheckTimeout = 2 * time.Second

// migrate brings the state of an earlier release up to date. No controller may run before that.
func (l *levels) migrate(ctx context.Context) error {
	if v := l.store.View(); v.Cluster() != nil && !v.HasLevel(api.OldestLevel) {
		if err := checkNodes(ctx, v, l.releaseOf); err != nil { // raising the level would stop older managers for good
			return err
		}
	}
	for isDone := false; !isDone; {
		err := l.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			changes := migrate.Plan(v)
			isDone = len(changes) == 0
			return changes, nil
		})
		if err != nil {
			return fmt.Errorf("migrate the cluster state: %w", err)
		}
	}
	return nil
}

// checkNodes fails if a daemon responds that this version cannot work with. One that does not respond
// is refused when it returns.
func checkNodes(ctx context.Context, v *state.View, releaseOf func(context.Context, *state.Node) (api.Release, error)) error {
	mustBeReplaced := func(n *state.Node) bool { return isManager(n) && !v.HasLevel(api.OldestLevel) }
	nodes := slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *state.Node) bool {
		isDown := n.Status.State == swarm.NodeStateDown
		return !mustBeReplaced(n) && (isDown || assignment.IsSupportedWorker(n.Capabilities))
	})
	var older []string
	for i, reply := range noderpc.Each(ctx, noderpc.Fanout[*state.Node]{Nodes: nodes}, releaseOf) {
		required := api.OldestLevel
		if mustBeReplaced(nodes[i]) {
			required = api.FeatureLevel
		}
		if reply.Err == nil && reply.Value.Level < required {
			older = append(older, fmt.Sprintf("%s runs shoal %s", nodes[i].Description.Hostname, reply.Value.Version))
		}
	}
	if len(older) == 0 {
		return nil
	}
	slices.Sort(older)
	return apierr.Precondition("cannot upgrade this cluster node by node: its feature level is %d, and %s; %s",
		v.Cluster().CurrentLevel(), strings.Join(query.Bounded(older), ", "), upgradeSteps)
}

// CheckStoredCluster fails if the cluster of a manager that does not run yet has a daemon that is too old for
// this version. It reports whether the result holds for later starts. transport takes the address of a node as the host.
func CheckStoredCluster(ctx context.Context, r Replica, transport http.RoundTripper) (isFinal bool, err error) {
	v, err := raftstore.Read(r.config())
	if err != nil || v.Cluster() == nil {
		return false, nil //nolint:nilerr // the manager reports or repairs such a log when it opens it
	}
	err = checkNodes(ctx, v, func(ctx context.Context, n *state.Node) (api.Release, error) {
		if n.ID == r.NodeID {
			return api.Release{Level: r.Level}, nil
		}
		return askRelease(ctx, transport, n)
	})
	return err == nil && v.HasLevel(api.OldestLevel), err
}

// CheckManagers fails if a manager at one of the addresses is too old for this version.
// It reports whether the result holds for later starts.
func CheckManagers(ctx context.Context, addrs []string, transport http.RoundTripper) (isFinal bool, err error) {
	// A worker may not ask for PathLevel, nor for pathIndex. But only versions before 1.2.0 do not know the latter.
	replies := noderpc.Each(ctx, noderpc.Fanout[string]{Nodes: addrs}, func(ctx context.Context, addr string) (leaderIndex, error) {
		ctx, cancel := context.WithTimeout(ctx, startCheckTimeout)
		defer cancel()
		return noderpc.Call[leaderIndex](ctx, transport.RoundTrip, noderpc.Get(addr, pathIndex), 1<<10)
	})
	isFinal = len(addrs) == 0
	for i, reply := range replies {
		if errdefs.IsNotFound(reply.Err) {
			return false, apierr.Precondition("cannot upgrade this cluster node by node: the manager at %s runs a version before 1.2.0; %s", addrs[i], upgradeSteps)
		}
		isFinal = isFinal || reply.Err == nil || errdefs.IsPermissionDenied(reply.Err)
	}
	return isFinal, nil
}
