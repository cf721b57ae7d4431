//go:build docker

package stack

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// django releases an application from a pipeline whose token is limited to its stack.
func django(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL(), debian.Django()))
	admin := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(admin.Dir, os.DirFS("testdata/django")))
	token := strings.TrimSpace(admin.Expect(t, "shoal token create -q --role deployer --stack notes notes-ci", 0))
	prelude := fmt.Sprintf(`export PASSWORD=hunter2 DOCKER_HOST=unix://%s SHOAL_TOKEN=%s; ci() { %q -H tcp://%s:2377 "$@"; }; `,
		s.Host(1).DockerSocket(), token, harness.ShoalBin(t), s.Host(1).Addr)
	ci := func(script string, code int, want ...string) {
		t.Helper()
		t.Log(admin.Expect(t, prelude+script, code, want...))
	}
	const deploy = "ci stack deploy --resolve-image never --timeout 4m "
	ci(deploy+"-m 'first release'", 0, "notes_web is reachable at")

	end := s.StartLoad(t, 10)
	ci("mv 0002_text.py notes/migrations && echo 'import missing' >>notes/wsgi.py && "+deploy+"-m 'add text'", 1,
		"has failed: service notes_web", "automatic rollback to revision 1", "the stack was rolled back")
	// Each run of the migration has added a row, and the second one a column.
	ci(`echo 'select count(*), count(text) from notes_note' | ci run -i -e PGPASSWORD=hunter2 notes_db psql -At -h db -U postgres`, 0, "2|0")
	ci("ci run notes_web python3 -m django showmigrations", 0, "[X] 0001_initial")
	report := end()
	t.Log(harness.DescribeLoad(report))
	harness.NoRequestFailed(t, s, report)

	ci("ci stack history notes", 0, "token notes-ci", "add text", "automatic", "rollback to 1")
	ci("ci stack rollback notes", 1, "no previous revision that worked")
	ci("ci run notes_db sh -c 'tail -1 /data/pg/pg_hba.conf; exit 7'", 7, "scram-sha-256")
	ci("ci run notes_web no-such-program", 125, "executable file not found")
	ci("ci exec notes_web cat gunicorn.conf.py && ci ps notes", 0, "preload_app", "notes_web.2")
	ci("ci stack rm notes", 0)
}
