//go:build docker

package chart

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// shopGreeting has the syntax of compose variables and of both kinds of templates.
const shopGreeting = `a$b ${HOME} $$ {{ .Release.Name }} {{.Task.Slot}} {{`

const shopValues = `web:
  env: {GREETING: '` + shopGreeting + `'}
postgres: {image: "lab/postgres:debian", user: nobody, dataDir: /data}
redis: {image: "lab/redis:debian", user: nobody}
`

// The migration prints the password, deletes the data, and fails.
const shopBadMigration = `migration:
  sql: |
    \! echo "connected with $PGPASSWORD"
    DELETE FROM products;
    ALTER TABLE products RENAME TO articles;
    SELECT no_such_column FROM articles;
`

// shopApp is examples/charts/shop in a registry, and a cluster to install it on.
type shopApp struct {
	*harness.Site
	user      appUser
	chart     string // the reference, and the flags that every install needs
	passwords []string
	printed   []string // by commands that must not show a password
}

// TestAppShop takes the example chart from packaging to a reinstall, with real PostgreSQL and Redis.
func TestAppShop(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := publishShop(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"install and test", s.install},
		{"diff and upgrade", s.upgrade},
		{"roll back a failed migration with its data", s.rollBackData},
		{"uninstall and reinstall", s.reinstall},
		{"no password is printed or stored in plain", s.checkNoPasswords},
		{"the release goes with its volumes", s.removeVolumes},
	} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func publishShop(t *testing.T) *shopApp {
	t.Helper()
	s := &shopApp{Site: harness.FormSite(t, 3, 3)}
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL(), debian.Redis()))
	registry := harness.NewRegistrySite(t, s.Site)
	registry.Login(t, harness.RegPassword)
	s.user = appUser{s.Host(1), registry.Home}
	harness.Must(t, os.CopyFS(filepath.Join(s.user.home, "charts"), os.DirFS("../../examples/charts")))
	harness.Must(t, os.WriteFile(filepath.Join(s.user.home, "lab.yaml"), []byte(shopValues), 0o600))
	harness.Must(t, os.WriteFile(filepath.Join(s.user.home, "bad.yaml"), []byte(shopBadMigration), 0o600))
	repository, trust := "oci://"+registry.Registry.Addr+"/charts", " --ca-file /etc/docker/certs.d/"+registry.Registry.Addr+"/ca.crt"
	for _, chart := range []string{"postgres", "redis", "shop"} {
		s.run(t, "dependency build charts/"+chart, 0)
	}
	s.run(t, "package charts/shop", 0)
	s.run(t, "push shop-1.0.0.tgz "+repository+trust, 0)
	s.chart = repository + "/shop" + trust + " --version 1.0.0 --resolve-image never -f lab.yaml"
	return s
}

func (s *shopApp) run(t *testing.T, line string, code int, want ...string) {
	t.Helper()
	s.printed = append(s.printed, s.user.expect(t, line, code, want...))
}

// in runs a command in the first task of a service.
func (s *shopApp) in(t *testing.T, service string, argv ...string) string {
	t.Helper()
	return harness.Shoal(t, s.Host(1), append([]string{"exec", "shop_" + service + ".1"}, argv...)...)
}

// sql logs in over TCP, so it fails if the secret no longer matches the database.
func (s *shopApp) sql(t *testing.T, query string) string {
	t.Helper()
	return s.in(t, "postgres", "sh", "-c", `PGPASSWORD=$(cat /run/secrets/password) psql -h 127.0.0.1 -U postgres -d shop -Atc "$0"`, query)
}

func (s *shopApp) redis(t *testing.T, command string) string {
	t.Helper()
	return s.in(t, "redis", "sh", "-c", `REDISCLI_AUTH=$(cat /run/secrets/password) redis-cli `+command)
}

func (s *shopApp) currentPasswords(t *testing.T) []string {
	t.Helper()
	return []string{s.in(t, "web", "cat", "/run/secrets/postgres-password"), s.in(t, "web", "cat", "/run/secrets/redis-password")}
}

// checkData checks the passwords and what install wrote.
func (s *shopApp) checkData(t *testing.T) {
	t.Helper()
	if !slices.Equal(s.currentPasswords(t), s.passwords) {
		t.Error("the generated passwords have changed")
	}
	if products, cart := s.sql(t, "SELECT count(*) FROM products"), s.redis(t, "get cart"); products != "1000" || cart != "teapot" {
		t.Errorf("got %s products and the cart %q", products, cart)
	}
}

func (s *shopApp) install(t *testing.T) {
	s.run(t, "install shop "+s.chart+" --dry-run", 0, "create    service shop_postgres", "pre-install hook shop_migrate")
	s.run(t, "install shop "+s.chart, 0, "STATUS:       deployed", "The shop listens on port 8080")
	s.run(t, "test shop --logs", 0, "1 products", "PONG", "2 of 2 tests passed")
	s.passwords = s.currentPasswords(t)
	if len(s.passwords[0]) != 32 || len(s.passwords[1]) != 32 || s.passwords[0] == s.passwords[1] {
		t.Fatalf("generated the passwords %q", s.passwords)
	}
	if env := strings.Split(s.in(t, "web", "cat", "/proc/1/environ"), "\x00"); !slices.Contains(env, "GREETING="+shopGreeting) {
		t.Errorf("the container's environment is %q", env)
	}
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "the published port on "+h.Name, func() (string, bool) {
			_, _, err := harness.Ask(t.Context(), "http://"+h.Addr+":8080")
			return fmt.Sprint(err), err == nil
		})
	}
	s.sql(t, "INSERT INTO products SELECT n, 'Cup' FROM generate_series(2, 1000) AS n")
	s.redis(t, "set cart teapot")
}

func (s *shopApp) upgrade(t *testing.T) {
	const scaled = "deploy.replicas: 2 -> 1"
	s.run(t, "diff shop "+s.chart+" --exit-code", 0)
	harness.Shoal(t, s.Host(1), "service", "scale", "--detach", "shop_web=1")
	s.run(t, "diff shop --exit-code", 2, scaled)
	// Another password is only previewed. The old one gets into a variable whose name does not betray it.
	leaky := " --set postgres.password=" + s.passwords[1] + "2 --set web.env.HINT=use-" + s.passwords[0]
	for _, output := range []string{"table", "json", "yaml"} {
		s.run(t, "diff shop "+s.chart+leaky+" --show-values -o "+output, 0, "shop_postgres-password", "HINT=use-(hidden)")
		s.run(t, "upgrade shop "+s.chart+leaky+" --dry-run -o "+output, 0, "shop_postgres-password", "HINT=(hidden)")
	}
	s.run(t, "upgrade shop "+s.chart+" --set web.replicas=3", 0, "WARNING: the new revision overwrites", scaled)
	s.Converged(t, s.Host(1), "shop_web", 3)
	s.run(t, "diff shop --revision 1", 0, "web.replicas: 2 -> 3")
	s.checkData(t)
}

func (s *shopApp) rollBackData(t *testing.T) {
	const restore = "rollback --with-data shop"
	failure := []string{`column "no_such_column" does not exist`, "connected with (hidden)", "shoal app " + restore}
	s.run(t, "diff shop "+s.chart+" -f bad.yaml --set postgres.database=other --show-values", 0, "config shop_migration", "+ Data: DELETE FROM products;", "update    hook shop_migrate")
	s.run(t, "upgrade shop "+s.chart+" -f bad.yaml", 1, append(failure, "rolled back to revision 3")...)
	s.run(t, "status shop", 0, failure...)
	s.run(t, "history shop", 0, "before-")
	if left := s.sql(t, "SELECT count(*) FROM articles"); left != "0" {
		t.Fatalf("the migration left %s rows", left)
	}
	s.run(t, "test shop --filter name=test-database", 1, `relation "products" does not exist`)
	s.run(t, restore+" --dry-run", 0, "Volumes to restore: shop_postgres-data\n")
	s.run(t, restore, 0)
	s.checkData(t)
	s.run(t, "test shop --logs", 0, "1000 products")
	s.run(t, "diff shop --exit-code", 0)
}

func (s *shopApp) reinstall(t *testing.T) {
	s.run(t, "uninstall shop", 0, "shoal volume rm shop_postgres-data shop_redis-data")
	harness.NothingLeft(t, s.Site, "shop")
	s.run(t, "ls --all", 0, "uninstalled")
	s.run(t, "install shop "+s.chart, 0)
	s.checkData(t)
}

func (s *shopApp) removeVolumes(t *testing.T) {
	s.run(t, "uninstall shop", 0)
	harness.Shoal(t, s.Host(1), "volume", "rm", "shop_postgres-data", "shop_redis-data")
	s.run(t, "ls --all", 0, "uninstalled")
	api := harness.Client(t, s.Host(1))
	trash, err := api.ListVolumes(t.Context(), true) // with the copies that the restore replaced
	harness.Must(t, err)
	t.Logf("%d volumes are in the trash", len(trash))
	for _, v := range trash {
		harness.Must(t, api.RemoveVolume(t.Context(), v.ID, true))
	}
	harness.WaitFor(t, "the release to be forgotten", func() (string, bool) {
		left := harness.Shoal(t, s.Host(1), "app", "ls", "--all", "--quiet")
		return left, left == ""
	})
}

func (s *shopApp) checkNoPasswords(t *testing.T) {
	audit := harness.Shoal(t, s.Host(1), "audit", "--last", "1000")
	if !strings.Contains(audit, "started to deploy release shop") {
		t.Errorf("the audit log lacks the release:\n%s", audit)
	}
	s.checkAbsent(t, "the audit log", []byte(audit))
	s.checkAbsent(t, "the output of commands", []byte(strings.Join(s.printed, "\n")))
	for _, h := range s.Hosts() {
		log, err := os.ReadFile(h.Daemon().LogPath())
		harness.Must(t, err)
		s.checkAbsent(t, h.Daemon().LogPath(), log)
		files := 0
		harness.Must(t, filepath.WalkDir(h.StateDir(), func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return harness.SkipIfGone(err)
			}
			content, err := os.ReadFile(path)
			s.checkAbsent(t, path, content)
			files++
			return harness.SkipIfGone(err)
		}))
		if files == 0 {
			t.Errorf("%s has no files", h.StateDir())
		}
	}
}

// checkAbsent looks for the passwords, also within base64 at any offset.
func (s *shopApp) checkAbsent(t *testing.T, where string, content []byte) {
	t.Helper()
	for _, password := range s.passwords {
		forms := []string{password}
		for skip := range 3 {
			forms = append(forms, base64.StdEncoding.EncodeToString([]byte(password[skip:skip+27])))
		}
		if slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(content, []byte(form)) }) {
			t.Errorf("a password is in %s", where)
		}
	}
}
