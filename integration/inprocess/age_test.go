package inprocess

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"filippo.io/age"

	"shoal/integration/harness"
)

func encrypt(t *testing.T, key *age.HybridIdentity, path, plaintext string) {
	t.Helper()
	var encrypted bytes.Buffer
	w, err := age.Encrypt(&encrypted, key.Recipient())
	harness.Must(t, err)
	_, err = io.WriteString(w, plaintext)
	harness.Must(t, err)
	harness.Must(t, w.Close())
	harness.Must(t, os.WriteFile(path, encrypted.Bytes(), 0o600))
}

func TestEncryptedFilesReachOnlyTheContainer(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	key, errKey := age.GenerateHybridIdentity()
	wrong, errWrong := age.GenerateHybridIdentity()
	harness.Must(t, errKey)
	harness.Must(t, errWrong)
	file := admin.save("compose.yaml", webFile(1, "replicas: 1")+"    env_file: app.env.age\n")
	envFile := filepath.Join(filepath.Dir(file), "app.env.age")
	encrypt(t, key, envFile, "API_KEY=hunter2\n")
	operands := " --resolve-image never -c " + file + " shop"
	withKey := " --age-key " + admin.save("key", key.String()) + operands

	shown := admin.refused("stack deploy"+operands, "pass --age-key")
	shown += admin.refused("stack deploy --age-key "+admin.save("key", wrong.String())+operands, "compose.yaml:6", "not encrypted for the key")
	shown += admin.plans("stack plan" + withKey)
	shown += admin.must("stack deploy" + withKey)
	spec, _ := m.engine.Spec(m.engine.Containers()[0].ID)
	if !slices.Contains(spec.Config.Env, "API_KEY=hunter2") {
		t.Errorf("the container has %q", spec.Config.Env)
	}
	encrypt(t, key, envFile, "API_KEY=hunter2\n")
	admin.must("stack deploy"+withKey, "no changes")
	encrypt(t, key, envFile, "API_KEY=hunter3 #hunter\n")
	shown += admin.plans("stack plan"+withKey, "2 to recreate", "format: raw")
	admin.refused("stack plan -c "+envFile+" shop", "cannot be encrypted")
	shown += admin.must("stack deploy" + withKey)
	harness.Must(t, os.WriteFile(envFile, []byte("API_KEY=hunter4\n"), 0o600))
	shown += admin.refused("stack deploy"+withKey, "not encrypted with age")
	for _, line := range []string{"stack get shop", "stack diff shop", "stack export shop", "service inspect shop_web", "audit"} {
		shown += admin.must(line)
	}
	if shown += m.log(1 << 20); strings.Contains(shown, "hunter") {
		t.Errorf("the plaintext is shown:\n%s", shown)
	}
}

func TestAChartThatExposesAnEncryptedValueWarns(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	key, err := age.GenerateHybridIdentity()
	harness.Must(t, err)
	values := filepath.Join(t.TempDir(), "values.yaml.age")
	encrypt(t, key, values, "password: correct-horse\n")
	chart := filepath.Dir(admin.save("Chart.yaml", "{apiVersion: v2, name: shop, version: 1.0.0}"))
	const template = "services:\n  db: {image: 'web:1'}\n  web: {image: 'web:1', environment: ['KEY={{ .Values.password }}']}\n"
	harness.Must(t, os.CopyFS(chart, fstest.MapFS{"templates/compose.yaml": {Data: []byte(template)}}))
	install := "app install --resolve-image never --age-key " + admin.save("key", key.String()) + " -f " + values + " shop " + chart
	out := admin.must(install, "service shop_web has a value from an encrypted file")
	if strings.Contains(out, "correct-horse") || strings.Contains(out, "service shop_db has") {
		t.Errorf("the install prints:\n%s", out)
	}
	admin.must("stack stop shop")
	admin.await("app ls --format {{.Status}}", "stopped")
	admin.await("app status --format {{.Status}} shop", "stopped")
}
