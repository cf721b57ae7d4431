//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

// The database stores its password when it first starts, and requires it over TCP.
const generatedCompose = `
services:
  db:
    image: lab/postgres:debian
    user: nobody
    environment: {PGDATA: /data/pg, PGHOST: 127.0.0.1, PGUSER: postgres}
    secrets: [password]
    x-environment: {PGPASSWORD: {secret: password}}
    command: [sh, -ec, "[ -d /data/pg ] || initdb --no-sync -U postgres -A scram-sha-256 --pwfile /run/secrets/password; exec postgres -k /tmp"]
    stop_signal: SIGINT
    x-probes: {readiness: {exec: [pg_isready], period: 1s}}
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
volumes:
  data: {x-claim: {}}
secrets:
  password: {x-generate: true}
`

func generatedPasswordOutlivesTheStack(t *testing.T, s *harness.Site) {
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(generatedCompose), 0o600))
	const (
		deploy     = "shoal stack deploy --resolve-image never notes"
		psql       = "shoal exec notes_db psql -w -tc "
		rows       = psql + "'select count(*) from notes'"
		repository = ` --repo "$PWD/backups" --password-secret notes-backup`
	)
	user.Expect(t, deploy+" >printed 2>&1", 0)
	user.Expect(t, psql+"'create table notes as select generate_series(1, 123456)'", 0)
	user.Expect(t, "shoal exec notes_db env PGPASSWORD=wrong psql -w -c 'table notes'", 2, "password authentication failed")
	user.Expect(t, "shoal exec notes_db cat /run/secrets/password >password && wc -c <password && grep -Ex '[0-9a-f]+' password", 0, "32\n")
	user.Expect(t, "{ shoal stack history notes && shoal stack get notes && shoal service inspect notes_db && shoal secret inspect notes_password; } >>printed", 0)
	user.Expect(t, "grep -Ff password printed", 1)

	user.Expect(t, "printf backup | shoal secret create notes-backup - && shoal volume backup notes_data"+repository, 0)
	user.Expect(t, "shoal stack rm --volumes notes", 0, "Keeping generated secret notes_password")
	user.Expect(t, "shoal volume rm --purge notes_data", 0)
	user.Expect(t, deploy, 0)
	user.Expect(t, rows, 1, "does not exist")
	user.Expect(t, "shoal volume restore notes_data"+repository, 0)
	user.Expect(t, rows, 0, "123456")

	user.Expect(t, "docker -H unix://"+user.Host.ShoalSocket()+" stack rm notes", 1, "notes_password is generated")
	user.Expect(t, "shoal stack rm notes && shoal secret rm notes_password", 0)
	user.Expect(t, deploy, 1, "volume notes_data of service notes_db already has data")
	user.Expect(t, "shoal secret create --label com.docker.stack.namespace=notes notes_password password && "+deploy, 0, "no value is generated")
	user.Expect(t, rows, 0, "123456")
	user.Expect(t, "shoal stack rm --volumes notes", 0)
}
