//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

const classCompose = `services:
  db:
    image: lab/postgres:debian
    user: nobody
    environment: {PGDATA: /data/pg, PGHOST: /tmp, PGUSER: postgres, VERSION: "${VERSION:-1}"}
    command: [sh, -ec, "[ -d /data/pg ] || initdb --no-sync -U postgres; exec postgres -k /tmp"]
    stop_signal: SIGINT
    x-probes: {readiness: {exec: [pg_isready], period: 1s}}
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
volumes:
  data: {x-claim: {}}
`

// databaseMovesToAnotherClass also restores a snapshot of the moved database, and deploys its unchanged claim again.
func databaseMovesToAnotherClass(t *testing.T, s *harness.Site) {
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(classCompose), 0o600))
	const (
		deploy = "shoal stack deploy --resolve-image never pg"
		psql   = "shoal exec pg_db psql -tc "
		rows   = psql + "'select count(*) from notes'"
	)
	user.Expect(t, deploy, 0)
	user.Expect(t, psql+"'create table notes as select generate_series(1, 123456)'", 0)
	user.Expect(t, "shoal volume move pg_data --class xfs --size 1G", 1, "unknown class")
	user.Expect(t, "shoal volume class create --driver xfs xfs && shoal volume move pg_data --class xfs --size 1G", 0, "to class xfs")
	user.Expect(t, rows, 0, "123456")
	user.Expect(t, "shoal exec pg_db grep ' /data ' /proc/mounts", 0, " xfs ")

	user.Expect(t, "shoal volume snapshot create pg_data before", 0)
	user.Expect(t, psql+"'drop table notes'", 0)
	user.Expect(t, "shoal volume snapshot restore pg_data before", 0)
	user.Expect(t, rows, 0, "123456")

	user.Expect(t, "VERSION=2 "+deploy+" && shoal stack rollback pg", 0)
	user.Expect(t, rows, 0, "123456")
}
