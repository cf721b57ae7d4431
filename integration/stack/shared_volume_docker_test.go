//go:build docker

package stack

import (
	"testing"

	"shoal/integration/harness"
)

// The worker stops only when the test kills it.
const writeSharedVolume = `cat >compose.yaml <<'END'
services:
  web:
    image: web:1
    environment: [VERSION=$V]
    ports: ["8479:8080"]
    volumes: ["uploads:/uploads"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {placement: &h2 {constraints: [node.hostname==h2]}, update_config: {monitor: 100ms}, rollback_config: {monitor: 100ms}}
  migrate: {image: "web:1", command: [echo, $V], volumes: ["uploads:/uploads"], deploy: {placement: *h2, mode: replicated-job}}
  report: {image: "web:1", command: [echo, reported], volumes: ["uploads:/uploads"], deploy: {placement: *h2, mode: replicated-job, x-schedule: "@yearly"}}
  worker:
    image: web:1
    command: [stubborn]
    environment: [VERSION=$V]
    stop_grace_period: 1h
    volumes: ["uploads:/uploads"]
    deploy: {placement: *h2, update_config: {monitor: 100ms}}
volumes:
  uploads: {}
END
cat >other.yaml <<END
services:
  web: {image: "web:1", volumes: ["common_uploads:/uploads"], deploy: {update_config: {monitor: 100ms}}}
volumes:
  common_uploads: {external: true}
END
`

// sharedVolume changes the services that write to one volume while one of them is stopping.
func sharedVolume(t *testing.T, s *harness.Site) {
	admin := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	h2 := s.Host(2)
	serves := func(version string) {
		t.Helper()
		harness.HostNamespace(admin.Host).Reaches(t, harness.At(h2.Addr, 8479), version)
	}
	admin.Expect(t, writeSharedVolume+"V=1 shoal stack deploy common", 0)
	worker := s.ContainerOf(t, h2, "common_worker")

	admin.Expect(t, "V=2 shoal stack deploy -d common", 0)
	harness.AwaitOutput(t, admin.Host, "service ps --format {{.DesiredState}} common_worker", "Shutdown")
	serves("version 2")
	admin.Expect(t, "shoal job run --wait common_report", 0, "reported")
	admin.Expect(t, "shoal stack deploy --wait-timeout 2m -c other.yaml guest && shoal stack rm guest", 0)
	admin.Expect(t, "shoal stack rollback -d common", 0)
	serves("version 1")

	admin.Expect(t, "sed -i 's/worker:/queue:/; s/1h/1s/; /depends_on/d' compose.yaml && V=3 shoal stack deploy -d --prune common", 0)
	serves("version 3")
	for _, service := range []string{"common_queue", "common_migrate"} {
		harness.AwaitOutput(t, admin.Host, "why "+service, "until task common_worker.1 has stopped")
	}
	harness.EngineDocker(t, h2, "kill", worker)
	s.Converged(t, admin.Host, "common_queue", 1)
	admin.Expect(t, "shoal stack rm --volumes common", 0)
}
