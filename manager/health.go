package manager

import (
	"fmt"
	"time"

	"shoal/internal/pki"
	"shoal/manager/controller"
	"shoal/overlay/check"
)

// Health says how the managers are, as far as this one can tell by itself: no
// leader is needed, and nobody is asked.
func (m *Manager) Health() []check.Finding {
	found := []check.Finding{m.quorum.leaderHealth(), m.quorum.quorumHealth()}
	stats := m.store.Stats()
	disk := check.Finding{Check: "disk", Level: check.OK, Detail: fmt.Sprintf("%d MiB free in %s; last log index %d", stats.FreeBytes>>20, m.cfg.Dir, stats.LastIndex)}
	switch {
	case m.store.Err() != nil:
		disk.Level, disk.Detail = check.Bad, m.store.Err().Error()
		disk.Remedy = "repair the disk, or replace this manager: run `shoal node demote NODE` on another manager and promote a worker"
	case stats.Appending > time.Second:
		disk.Level, disk.Detail = check.Bad, fmt.Sprintf("a Raft log write in %s has been blocked for %s", m.cfg.Dir, stats.Appending.Round(time.Second))
		disk.Remedy = "check the disk for heavy I/O or hardware errors"
	case m.store.DiskFull():
		disk.Level, disk.Remedy = check.Bad, "free disk space: this manager cannot store changes and does not count toward quorum"
	case stats.DiskLow:
		disk.Level, disk.Remedy = check.Warn, "free disk space: new objects are rejected while this manager is the leader"
	}
	found = append(found, disk)
	if failures, leading := m.leader.Runner.Failures(); leading {
		found = append(found, controllerHealth(failures))
	}
	found = append(found, volumeHealth(m.store.View())...)
	found = append(found, autoscaleHealth(m.store.View())...)
	if cluster := m.store.View().Cluster(); cluster != nil {
		if root, err := pki.ParseCert(cluster.RootCert); err == nil && time.Until(root.NotAfter) < 180*24*time.Hour {
			found = append(found, check.Finding{Check: "root", Level: check.Warn, Detail: "the root certificate expires on " + root.NotAfter.Format(time.DateOnly), Remedy: "run `shoal ca rotate`"})
		}
	}
	return found
}

// controllerHealth is a warning at most: a failing object must not take the leader out of service.
func controllerHealth(failures []controller.Failure) check.Finding {
	f := check.Finding{Check: "controllers", Level: check.OK, Detail: "running without errors"}
	if len(failures) > 0 {
		f.Level, f.Detail = check.Warn, failures[0].String()
		f.Remedy = "it is retried automatically. If the error persists, update or remove the object and check this manager's log"
	}
	if len(failures) > 1 {
		f.Detail += fmt.Sprintf("; and %d more", len(failures)-1)
	}
	return f
}
