//go:build docker

package guide

import (
	"testing"

	"shoal/integration/harness"
)

const onCallCompose = `services:
  web:
    image: nginx:stable
    environment: [VERSION]
    volumes: ["uploads:/uploads"]
    x-route: ${DOMAIN}:80,tls=internal
    deploy: {update_config: {monitor: 1s}}
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db_password}
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql/data"]
    x-probes:
      readiness: {exec: [pg_isready, -h, 127.0.0.1, -U, postgres], period: 1s}
volumes:
  uploads: {x-claim: {backup: &nightly {to: offsite, schedule: "0 3 * * *", keep: 7}}}
  data: {x-claim: {backup: *nightly}}
secrets:
  db_password: {x-generate: true}
`

// followOnCall runs the application that the guide assumes, and loses a file and a table after their backups.
func followOnCall(t *testing.T, s *harness.Site, page string) {
	r := onLaptop(t, s)
	r.Replace["shop"] = "store"     // another guide has left a volume of the stack shop
	r.Replace["offsite"] = "nearby" // and another will store its own repository
	r.Save(t, "compose.yaml", r.expand(onCallCompose))
	run := func(command string, output ...string) {
		t.Helper()
		r.run(t, step{prompt: "laptop$", command: command, output: output})
	}
	run(`echo secret | shoal secret create offsite-password -`)
	run(`shoal volume repository create offsite --allow-local --repo "$PWD/backups" --password-secret offsite-password`)
	run(`DOMAIN=staging.example.com shoal deploy -qd staging && DOMAIN=shop.example.com VERSION=1 shoal deploy -q shop`)
	run(`DOMAIN=shop.example.com VERSION=2 shoal deploy -q shop`)
	run(`shoal exec shop_db psql -U postgres -c "CREATE TABLE orders AS SELECT 'first order' AS note"`)
	run(`shoal exec shop_web sh -c 'echo a picture >/uploads/logo.png'`)
	run(`shoal volume backup shop_data && shoal volume backup shop_uploads`)
	run(`shoal exec shop_db psql -U postgres -c 'DELETE FROM orders' && shoal exec shop_web rm /uploads/logo.png`)

	r.Follow(t, page)

	for _, stack := range []string{"shop", "staging"} {
		run("shoal exec "+stack+"_db psql -U postgres -c 'TABLE orders'", "first order")
		run("shoal exec "+stack+"_web cat /uploads/logo.png", "a picture")
	}
	run(`shoal stack rm --volumes shop staging && shoal volume repository rm offsite && shoal secret rm offsite-password`)
}
