//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

const replicasCompose = `services:
  db:
    image: web:1
    labels: {version: %[1]s}
    volumes: ["data:/data"]
    deploy: {replicas: 3, x-identity: stable, update_config: {monitor: 100ms}}
  store:
    image: %[2]s
    volumes: ["store:/data"]
    deploy: {update_config: {monitor: 100ms}}
  idle:
    image: %[2]s
    volumes: ["idle:/data"]
    deploy: {update_config: {monitor: 100ms}}
volumes:
  data:
    x-claim: {per: replica}
  store: {}
  idle: {}
`

// restoreReplacesReplicasInTurn restores a backup that has none of the running tasks. Two services have got
// another image since, which they must keep, although one of them no longer runs.
func restoreReplacesReplicasInTurn(t *testing.T, s *harness.Site) {
	h1, dir := s.Host(1), t.TempDir()
	typed := func(line string) {
		t.Helper()
		_, err := harness.Typed(t, h1, dir, line)
		harness.Must(t, err)
	}
	harness.EngineDocker(t, h1, "tag", "web:1", "web:later")
	s.Deploy(t, "replicas", fmt.Sprintf(replicasCompose, "old", "web:1"))
	typed("shoal backup cluster.backup && shoal backup --show-key >backup.key")
	s.Deploy(t, "replicas", fmt.Sprintf(replicasCompose, "new", "web:later"))
	typed("shoal service scale replicas_idle=0")
	store := s.ContainerOf(t, h1, "replicas_store")
	restoredAt := time.Now().Format(time.RFC3339Nano)
	typed("shoal restore --key-file backup.key cluster.backup")
	harness.WaitFor(t, "the restored version", func() (string, bool) {
		versions := strings.Fields(harness.EngineDocker(t, h1, "ps", "--filter", "name=replicas_db", "--format", `{{.Label "version"}}`))
		if len(versions) < 2 {
			t.Fatalf("only these replicas are running: %q", versions)
		}
		return fmt.Sprint(versions), fmt.Sprint(versions) == "[old old old]"
	})
	s.Converged(t, h1, "replicas_db", 3)
	s.Converged(t, h1, "replicas_store", 1)
	s.Converged(t, h1, "replicas_idle", 1)
	if now := s.ContainerOf(t, h1, "replicas_store"); now != store {
		t.Errorf("container %s has replaced %s, which had only another image", now, store)
	}
	created := harness.EngineDocker(t, h1, "events", "--since", restoredAt, "--until", "0s", "--filter", "event=create",
		"--filter", "label=com.docker.swarm.service.name=replicas_idle", "--format", "{{.Actor.Attributes.image}}")
	if strings.TrimSpace(created) != "web:later" {
		t.Errorf("the stopped service has got containers of the images %q", created)
	}
}
