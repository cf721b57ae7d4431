package sshcluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
)

// probeTimeout includes the login, for which an agent may ask the user.
const probeTimeout = time.Minute

// Membership is what a manager reports about its cluster.
type Membership struct {
	// Address and NodeID identify the manager that has responded.
	Address, NodeID string
	ClusterID       string
	Managers        []api.Node
}

// probe logs in to a host, and asks whether it reaches the leader. It calls responds
// first if the host can at least report its own state.
func (t *Transport) probe(parent context.Context, l *link, isOnlyChoice bool, responds func()) (Membership, error) {
	ctx, cancel := context.WithTimeout(parent, probeTimeout)
	defer cancel()
	var listing sync.WaitGroup
	var version api.Version
	var managers []api.Node
	var listErr error
	err := l.connect(ctx)
	isConnected := err == nil
	if isConnected {
		// Both requests are sent with the login, and take no round trip of their own.
		listing.Go(func() { managers, listErr = listManagers(ctx, l.api) })
		version, err = l.api.Version(ctx)
	}
	if ctx.Err() != nil {
		l.abandonLogin()
		listing.Wait()
		return Membership{}, fmt.Errorf("no response within %s", probeTimeout)
	}
	if !isConnected || client.IsConnectionFailed(err) {
		listing.Wait()
		err = l.diagnose(ctx, err)
		if errors.Is(err, errNoMux) {
			return t.probe(parent, l, isOnlyChoice, responds)
		}
		return Membership{}, err
	}
	if err := t.checkIdentity(l, version, isOnlyChoice); err != nil {
		cancel()
		listing.Wait()
		return Membership{}, err
	}
	responds()
	listing.Wait()
	return Membership{Address: l.address, NodeID: version.NodeID, ClusterID: version.ClusterID, Managers: managers}, errors.Join(err, listErr)
}

// checkIdentity keeps commands away from a host that has been removed, and perhaps reused.
func (t *Transport) checkIdentity(l *link, version api.Version, isOnlyChoice bool) error {
	areBothKnown := t.config.ClusterID != "" && version.ClusterID != ""
	if areBothKnown && version.ClusterID != t.config.ClusterID {
		return fmt.Errorf("the host now belongs to another cluster; to use that one, run 'shoal login %s'", l.address)
	}
	isManager := version.Role == swarm.NodeRoleManager || version.State == swarm.LocalNodeStateLocked
	if !isManager && !isOnlyChoice {
		return errors.New("the host is not a manager")
	}
	return nil
}

func listManagers(ctx context.Context, manager *client.Client) ([]api.Node, error) {
	return manager.ListNodes(ctx, swarm.NodeListOptions{Filters: filters.NewArgs(filters.Arg("role", string(swarm.NodeRoleManager)))})
}

// Identify connects once, and fails unless a manager reports its cluster.
func Identify(ctx context.Context, config Config) (Membership, error) {
	t, err := New(config)
	if err != nil {
		return Membership{}, err
	}
	defer t.Close()
	l, err := t.choose(ctx)
	if err != nil {
		return Membership{}, err
	}
	found, err := t.probe(ctx, l, true, func() {}) // a search also accepts a host without a leader
	if err != nil {
		return found, fmt.Errorf("%s: %w", l.address, err)
	}
	return found, nil
}
