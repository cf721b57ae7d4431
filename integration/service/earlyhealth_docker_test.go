//go:build docker

package service

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
)

// After the first deploy, the engine never gets to this check, and the server listens only after some early checks have failed.
const earlyHealthCompose = `services:
  db:
    image: web:1
    environment: {LISTEN_DELAY: 2s, VERSION: "$DB"}
    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080"], interval: "$INTERVAL", retries: "$RETRIES"}
    deploy: {update_config: {monitor: 1ms}}
  app:
    image: web:1
    environment: {VERSION: "$APP"}
    depends_on: {db: {condition: service_healthy}}
`

// The migration fails unless it reaches the new database.
const migrationCompose = `services:
  db:
    image: web:1
    environment: {LISTEN_DELAY: 1s, VERSION: "$DB"}
    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080"], interval: 3s}
    deploy: {update_config: {monitor: 1ms}}
  migrate:
    image: web:1
    restart: "no"
    environment: {VERSION: "$DB"}
    command: /bin/web get http://db:8080/
    depends_on: {db: {condition: service_healthy}}
`

// With FAIL_PERCENT=99, the first request succeeds and the next 99 fail.
const relapseCompose = `services:
  web:
    image: web:1
    environment: {FAIL_PERCENT: "$FAIL"}
    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080"], interval: "$INTERVAL", retries: "$RETRIES"}
    deploy: {update_config: {monitor: "$MONITOR"}}
`

// relapseAfterAnEarlyCheck rolls back a version that passes its first check and fails before the engine has checked it.
func relapseAfterAnEarlyCheck(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(relapseCompose), 0o600))
	const deploy = " shoal stack deploy --resolve-image never --wait-timeout 3m relapse"
	user.Expect(t, "FAIL=0 INTERVAL=500ms RETRIES=100 MONITOR=1ms"+deploy, 0)
	user.Expect(t, "FAIL=99 INTERVAL=15s RETRIES=1 MONITOR=1m"+deploy, 1, "the health check passed at first")
	user.Expect(t, "shoal exec relapse_web /bin/web check http://127.0.0.1:8080", 0)
	user.Expect(t, "shoal stack rm relapse", 0)
}

// migrationAfterAnUpdate runs a migration only once the engine has found the database's new task healthy.
func migrationAfterAnUpdate(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(migrationCompose), 0o600))
	const deploy = " shoal stack deploy --resolve-image never --wait-timeout 3m migrated"
	user.Expect(t, "DB=1"+deploy, 0)
	user.Expect(t, "DB=2"+deploy, 0)
	user.Expect(t, "shoal stack rm migrated", 0)
}

// earlyHealthChecks updates a service without waiting for its interval, and keeps its dependent waiting.
func earlyHealthChecks(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(earlyHealthCompose), 0o600))
	const deploy = " shoal stack deploy --resolve-image never --wait-timeout 3m "
	user.Expect(t, "DB=1 APP=1 INTERVAL=500ms RETRIES=100"+deploy+"early", 0)
	user.Expect(t, "DB=2 APP=1 INTERVAL=1h RETRIES=1"+deploy+"early", 0)
	user.Expect(t, "shoal exec early_db /bin/web check http://127.0.0.1:8080", 0)

	user.Expect(t, "DB=2 APP=2"+deploy+"--detach early", 0)
	harness.AwaitOutput(t, s.Host(1), "why early_app", "waiting for service early_db to be healthy")
	user.Expect(t, "shoal stack rm early", 0)
}
