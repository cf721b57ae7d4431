package inprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
)

const noticedCompose = `services:
  web: &app
    image: web:1
    environment: [SHOP_PASSWORD]
  worker:
    <<: *app
    depends_on: {db: {condition: service_started, restart: true}}
  report:
    <<: *app
    deploy: {mode: replicated-job, x-schedule: "0 2 * * *"}
  db:
    image: web:${SHOP_DB:-1}
`

func TestDeploySaysWhatMattersOnce(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	dir := t.TempDir()
	file := filepath.Join(dir, "compose.yaml")
	dotEnv := filepath.Join(dir, ".env")
	harness.Must(t, os.WriteFile(file, []byte(noticedCompose), 0o600))
	for _, c := range []struct {
		variables, flags string
		counts           map[string]int
	}{
		{"SHOP_PASSWORD=first", "-d", map[string]int{
			"Using " + file + ", " + dotEnv + "\n": 1, "Restarting": 0,
		}},
		{"SHOP_PASSWORD=hunter2", "-d", map[string]int{
			"Restarting shop_web, shop_worker: changed variable SHOP_PASSWORD\n": 1, "Restarting": 1, "hunter2": 0,
		}},
		{"SHOP_PASSWORD=hunter2\nSHOP_DB=2", "-d", map[string]int{
			"Restarting shop_db: image web:2\nRestarting shop_worker: depends on shop_db with restart: true\n": 1,
		}},
		{"SHOP_PASSWORD=third", "-dq", map[string]int{"Updating service shop_web\n": 1, "Using": 0, "Restarting": 0}},
	} {
		harness.Must(t, os.WriteFile(dotEnv, []byte(c.variables), 0o600))
		out, code := manager.shoal("deploy", c.flags, "--resolve-image", "never", "-c", file, "shop")
		for text, want := range c.counts {
			if code != 0 || strings.Count(out, text) != want {
				t.Errorf("with %q: want %q %d times, got exit code %d and:\n%s", c.variables, text, want, code, out)
			}
		}
	}
}
