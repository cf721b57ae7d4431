//go:build docker

package volume

import (
	"testing"

	"shoal/integration/harness"
)

func TestOneHost(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 1, 1)
	s.Alone(t, "AnotherClass", databaseMovesToAnotherClass)
	s.Alone(t, "GeneratedPassword", generatedPasswordOutlivesTheStack)
	s.Alone(t, "HealthChecks", healthChecksBetweenSnapshots)
	s.Alone(t, "FileRestore", replacedFilesComeBack)
	s.Alone(t, "NestedDirectories", nestedDirectoriesStayTogether)
	s.Alone(t, "ClusterRestore", restoreReplacesReplicasInTurn)
}
