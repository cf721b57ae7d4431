package manager

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"shoal/internal/pki"
	"shoal/manager/controller"
	"shoal/overlay/check"
)

// Health says how the managers are, as far as this one can tell by itself: no
// leader is needed, and nobody is asked.
func (m *Manager) Health() []check.Finding {
	found := []check.Finding{m.leaderHealth(), m.quorumHealth()}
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
	if failures, leading := m.controllers.Failures(); leading {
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

func (m *Manager) leaderHealth() check.Finding {
	if leader, addr, _ := m.store.Leader(); leader != "" {
		return check.Finding{Check: "leader", Level: check.OK, Detail: fmt.Sprintf("%s at %s", m.NodeName(leader), addr)}
	}
	f := check.Finding{Check: "leader", Level: check.Bad, Detail: "no leader: containers keep running, but changes are rejected and failed tasks are not replaced"}
	f.Remedy = noLeaderRemedy(m.Count())
	return f
}

func noLeaderRemedy(voters, reachable int) string {
	switch {
	case voters == 0:
		return "this manager has not received the cluster state: check that the cluster has a leader that can reach this host's management port (2377/tcp by default)"
	case reachable > voters/2:
		return "wait a few seconds for the leader election to finish, then run `shoal status` again"
	}
	return "start the unreachable managers. If they are permanently lost, run `shoal recover` on the manager with the highest last log index"
}

func (m *Manager) quorumHealth() check.Finding {
	voters, healthy := m.Count()
	f := check.Finding{Check: "managers", Level: check.OK, Detail: fmt.Sprintf("%d of %d reachable, quorum requires %d", healthy, voters, voters/2+1)}
	var silent []string
	for _, p := range m.members() {
		if p.Voter && !p.Reachable {
			silent = append(silent, fmt.Sprintf("%s at %s", m.NodeName(p.ID), p.Addr))
		}
	}
	if len(silent) > 0 {
		f.Level, f.Detail = check.Warn, f.Detail+"; unreachable: "+strings.Join(silent, ", ")
		f.Remedy = "restart the unreachable managers. If one is permanently lost, run `shoal node demote NODE` once the cluster has a leader"
	}
	for _, p := range m.members() {
		if p.Voter && p.Reachable && p.WriteFailed {
			healthy--
			f.Level, f.Detail = check.Warn, f.Detail+"; "+m.NodeName(p.ID)+" cannot store changes"
			f.Remedy = cmp.Or(f.Remedy, "run `shoal status` on that manager, and repair it before you restart another one")
		}
	}
	if healthy <= voters/2 {
		f.Level = check.Bad
	}
	return f
}

func (m *Manager) controllerFailures() []controller.Failure {
	failures, _ := m.controllers.Failures()
	return failures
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
