//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

const replicasCompose = `services:
  db:
    image: web:1
    labels: {version: %s}
    volumes: ["data:/data"]
    deploy: {replicas: 3, x-identity: stable, update_config: {monitor: 100ms}}
volumes:
  data:
    x-claim: {per: replica}
`

// restoreReplacesReplicasInTurn restores a backup that has none of the running tasks.
func restoreReplacesReplicasInTurn(t *testing.T, s *harness.Site) {
	h1, dir := s.Host(1), t.TempDir()
	typed := func(line string) {
		t.Helper()
		_, err := harness.Typed(t, h1, dir, line)
		harness.Must(t, err)
	}
	s.Deploy(t, "replicas", fmt.Sprintf(replicasCompose, "old"))
	typed("shoal backup cluster.backup && shoal backup --show-key >backup.key")
	s.Deploy(t, "replicas", fmt.Sprintf(replicasCompose, "new"))
	typed("shoal restore --key-file backup.key cluster.backup")
	harness.WaitFor(t, "the restored version", func() (string, bool) {
		versions := strings.Fields(harness.EngineDocker(t, h1, "ps", "--filter", "name=replicas_db", "--format", `{{.Label "version"}}`))
		if len(versions) < 2 {
			t.Fatalf("only these replicas are running: %q", versions)
		}
		return fmt.Sprint(versions), fmt.Sprint(versions) == "[old old old]"
	})
	s.Converged(t, h1, "replicas_db", 3)
}
