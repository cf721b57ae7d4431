//go:build docker

package service

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// Like many servers, sleep exits with 0 on SIGTERM.
const onceCompose = `x-base: &base
  image: web:1
  environment: [VERSION]
  deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.hostname==h2]}}
services:
  seed: {<<: *base, command: /bin/web exit 0}
  server: {<<: *base, command: /bin/web sleep 100000, volumes: [locked:/locked]}
  repair: {<<: *base, profiles: [tools], command: /bin/web exit 0, volumes: [locked:/locked]}
  tool:
    <<: *base
    image: tool:1
    build: {dockerfile_inline: "FROM web:1\nLABEL tool=1"}
    profiles: [tools]
    entrypoint: [/bin/web]
    command: echo version ${VERSION}
    volumes: [./note:/note:ro, scratch:/scratch, ./dumps:/dumps]
volumes: {scratch: , locked: {x-claim: {access: single-writer}}}
x-shipped-files: always
jobs:
  nightly:
    image: web:1
    command: /bin/web exit 0
    triggers: {schedule: [{cron: "0 3 29 2 *", timezone: Europe/Berlin, concurrency: queue, missed_fires: skip}]}
  reindex: {image: "web:1", command: /bin/web echo reindexed, triggers: {manual: true}}
`

// oneOffServices completes a service that exits by itself, and replaces one that its engine has stopped.
func oneOffServices(t *testing.T, s *harness.Site) {
	manager := s.Host(1)
	worker := s.Host(2)
	user := harness.User{Host: manager, Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(onceCompose), 0o600))
	const deploy = " shoal deploy --resolve-image never "
	user.Expect(t, "VERSION=1"+deploy+"once", 0)
	jobsAndProfiles(t, user)
	user.Expect(t, "VERSION=2"+deploy+"--service server once", 0, "Restarting once_server: ")

	harness.Must(t, worker.StopEngine(t.Context()))
	harness.Must(t, worker.StartEngine(t.Context()))
	harness.AwaitOutput(t, manager, "service ps --no-trunc once_server", "interrupted by a restart")
	s.Converged(t, manager, "once_server", 1)

	harness.EngineDocker(t, worker, "kill", "--signal", "TERM", s.ContainerOf(t, worker, "once_server"))
	harness.AwaitOutput(t, manager, "problems", "service once_server has exited with 0")
	if runs := strings.Fields(harness.Shoal(t, manager, "service", "ps", "-q", "once_seed")); len(runs) != 1 {
		t.Errorf("the seed has had the tasks %v, want one", runs)
	}
	user.Expect(t, "shoal stack rm once", 0)
}

// jobsAndProfiles runs what a deploy does not: a manual job, and a service behind a profile.
func jobsAndProfiles(t *testing.T, user harness.User) {
	user.Expect(t, "shoal job ls", 0, "Europe/Berlin", "@manual")
	user.Expect(t, `test -z "$(shoal service ps -q once_reindex once_nightly)"`, 0)
	user.Expect(t, "shoal job run --wait once_reindex", 0, "reindexed")
	user.Expect(t, "echo first >note; shoal run once_tool", 0, "version\n1")
	user.Expect(t, "echo second >note; COMPOSE_PROJECT_NAME=once shoal run tool cat /note", 0, "second")
	user.Expect(t, "shoal run once_repair", 125, "is in use")
	user.Expect(t, "shoal service inspect once_tool", 1)
}
