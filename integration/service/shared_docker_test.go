//go:build docker

package service

import (
	"os"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestTasks runs its scenarios on a manager and a worker.
func TestTasks(t *testing.T) {
	t.Parallel()
	engine := os.Getenv("SHOAL_LAB_ENGINE")
	s := harness.FormSite(t, 2, 1, lab.HostConfig{Engine: engine}, lab.HostConfig{Engine: engine, GPUs: []string{"GPU-a", "GPU-b"}})
	s.Parallel(t, harness.Scenarios{
		"Probes":      probes,
		"Update":      updateWaitsForReadiness,
		"EarlyHealth": earlyHealthChecks,
		"Relapse":     relapseAfterAnEarlyCheck,
		"Migration":   migrationAfterAnUpdate,
		"Rollback":    rollbackToAnyRevision,
		"Secrets":     secretRotation,
		"ExecAndCopy": execAndCopy,
		"Pod":         podLifecycle,
		"GPUs":        gpusAreExclusive,
	})
	s.Alone(t, "Readiness", readinessRemovesTraffic)
	s.Alone(t, "Taints", taintsAndAffinity)
	s.Alone(t, "Parts", taskParts)
	s.Alone(t, "DockerSocket", dockerSocketInTasks)
	s.Alone(t, "OneOff", oneOffServices) // last: it restarts an engine
}

// TestWorkloads runs its scenarios on three managers.
func TestWorkloads(t *testing.T) {
	t.Parallel()
	smallLogs := lab.HostConfig{EngineArgs: []string{"--log-opt", "max-size=30k"}}
	s := harness.FormSite(t, 3, 3, lab.HostConfig{}, smallLogs, lab.HostConfig{})
	s.Alone(t, "Stateful", statefulService)
	s.Alone(t, "SavedLogs", savedLogs)
	s.Alone(t, "ScheduledJobs", scheduledJobs) // last: it kills the leader
}
