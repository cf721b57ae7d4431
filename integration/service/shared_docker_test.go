//go:build docker

package service

import (
	"testing"

	"shoal/integration/harness"
)

// TestTasks runs its scenarios on a manager and a worker.
func TestTasks(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	s.Parallel(t, harness.Scenarios{
		"Probes":      probes,
		"Update":      updateWaitsForReadiness,
		"Rollback":    rollbackToAnyRevision,
		"Secrets":     secretRotation,
		"ExecAndCopy": execAndCopy,
	})
	s.Alone(t, "Readiness", readinessRemovesTraffic)
	s.Alone(t, "Taints", taintsAndAffinity)
	s.Alone(t, "Parts", taskParts)
	s.Alone(t, "DockerSocket", dockerSocketInTasks)
}

// TestWorkloads runs its scenarios on three managers.
func TestWorkloads(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	s.Alone(t, "Stateful", statefulService)
	s.Alone(t, "ScheduledJobs", scheduledJobs) // last: it kills the leader
}
