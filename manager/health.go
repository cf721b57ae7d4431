package manager

import (
	"context"
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/internal/apierr"
)

// Health says how the managers are, as far as this one can tell by itself: no
// leader is needed. It includes all problems, as warnings.
func (m *Manager) Health() []api.Finding { return m.Status(context.Background(), nil) }

// Status is Health with the problems that the holder of rights may see. nil rights are unrestricted.
func (m *Manager) Status(ctx context.Context, rights *access.Rights) []api.Finding {
	if !m.quorum.HasLeader() {
		m.quorum.ProbeVoters(ctx) // Readiness goes by the result
	}
	found := m.Readiness()
	if cluster := m.store.View().Cluster(); cluster != nil && cluster.Transport.Encrypts() {
		found = append(found, api.Finding{Check: "encryption", Level: api.OK, Detail: "all traffic between nodes is encrypted"})
	}
	return append(found, m.leader.Problems.Status(rights)...)
}

// Readiness returns the checks whose failure keeps this manager from serving.
func (m *Manager) Readiness() []api.Finding { return append(m.quorum.Health(), m.diskHealth()) }

// Problems returns those that the holder of rights may see. It needs no leader.
func (m *Manager) Problems(rights *access.Rights) ([]api.Problem, error) {
	if m.store.View().Cluster() == nil {
		return nil, apierr.Unavailable(`this manager has not received the cluster state yet: see "shoal status"`)
	}
	return m.leader.Problems.List(rights), nil
}

func (m *Manager) diskHealth() api.Finding {
	stats := m.store.Stats()
	disk := api.Finding{Check: "disk", Level: api.OK, Detail: fmt.Sprintf("%d MiB free in %s; last log index %d", stats.FreeBytes>>20, m.cfg.Dir, stats.LastIndex)}
	switch {
	case m.store.Err() != nil:
		disk.Level, disk.Detail = api.Bad, m.store.Err().Error()
		disk.Remedy = "repair the disk, or replace this manager: run `shoal node demote NODE` on another manager and promote a worker"
	case stats.Appending > time.Second:
		disk.Level, disk.Detail = api.Bad, fmt.Sprintf("a Raft log write in %s has been blocked for %s", m.cfg.Dir, stats.Appending.Round(time.Second))
		disk.Remedy = "check the disk for heavy I/O or hardware errors"
	case m.store.DiskFull():
		disk.Level, disk.Remedy = api.Bad, "free disk space: this manager cannot store changes and does not count toward quorum"
	case stats.DiskLow:
		disk.Level, disk.Remedy = api.Warn, "free disk space: new objects are rejected while this manager is the leader"
	}
	return disk
}
