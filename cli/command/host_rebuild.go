package command

import (
	"context"
	"slices"
	"time"

	"shoal/cli/connect/contexts"
	"shoal/cli/connect/sshcluster"
)

// lostManagerTimeout is how long hosts that are probably off may take to accept a login.
const lostManagerTimeout = 5 * time.Second

// FindManagerOf returns the address of a manager that the contexts know, and that still responds as part of a cluster, or "".
func (s *Shell) FindManagerOf(ctx context.Context, clusterID string) (string, error) {
	store, err := contexts.Load(s.ConfigDir())
	if err != nil {
		return "", err
	}
	var addresses []string
	for _, c := range store.All() {
		if c.ClusterID == clusterID {
			addresses = append(addresses, c.Addresses()...)
		}
	}
	if len(addresses) == 0 {
		return "", nil
	}
	slices.Sort(addresses)
	ctx, cancel := context.WithTimeout(ctx, lostManagerTimeout)
	defer cancel()
	// A manager without a leader fails too, but it reports its cluster.
	found, _ := sshcluster.Identify(ctx, sshcluster.Config{Managers: slices.Compact(addresses), ClusterID: clusterID})
	if found.ClusterID != clusterID {
		return "", nil
	}
	return found.Address, nil
}

// CheckContextNameFor is CheckContextName for a cluster that moves to other hosts, and may keep its name.
func (s *Shell) CheckContextNameFor(clusterID string) error {
	store, err := contexts.Load(s.ConfigDir())
	if c := store.Find(s.newContextName); err != nil || c != nil && c.ClusterID == clusterID {
		return err
	}
	return s.CheckContextName(nil)
}

// MoveContextOf points the contexts that reach a cluster over SSH to its new manager.
func (s *Shell) MoveContextOf(clusterID, address string) error {
	return contexts.Update(s.ConfigDir(), func(store *contexts.Store) error {
		store.Move(clusterID, address)
		return nil
	})
}
