//go:build docker

package stack

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
)

// shippedFiles edits mounted files in place, in a directory that every host has.
func shippedFiles(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "compose.yaml"), []byte(`
name: shipped
x-shipped-files: ${WHEN-missing}
services:
  app:
    image: web:1
    entrypoint: ["${PROGRAM-/bin/web}"]
    volumes: [{type: bind, source: ./conf, target: /conf, read_only: true, bind: {create_host_path: true}}]
    deploy:
      update_config: {monitor: 1s, order: start-first}
      rollback_config: {monitor: 1s}
  side:
    image: web:1
    entrypoint: [/bin/sleep, "3600"]
    stop_signal: SIGKILL
    network_mode: service:app
    volumes: ["./site:/site:ro"]
`), 0o644))
	edit := func(content string) { user.Expect(t, "mkdir -p site; echo "+content+" | tee conf site/page", 0) }
	reads := func(want string) {
		t.Helper()
		user.Expect(t, "shoal exec shipped_app.1 /bin/web cat /conf", 0, want)
		user.Expect(t, "shoal exec --container side shipped_app.1 /bin/web cat /site/page", 0, want)
	}
	edit("first")
	user.Expect(t, "shoal stack deploy", 0)
	edit("second")
	reads("second")
	t.Log(user.Expect(t, "PROGRAM=/absent shoal stack deploy", 1, "was rolled back", "copy of "+user.Dir))
	reads("first")

	user.Expect(t, "WHEN=always shoal stack deploy", 0)
	user.Expect(t, "mkdir other; cp -r compose.yaml conf site other; cd other; WHEN=always shoal stack deploy", 0, "no changes")
	edit("third")
	reads("second")
	user.Expect(t, "shoal service rollback shipped_app", 0, "copy of "+user.Dir)
	reads("first")
	user.Expect(t, "shoal stack rm shipped", 0)
}
