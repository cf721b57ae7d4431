package inprocess

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/integration/harness"
)

const profileCompose = `services:
  web: {image: "web:1", ports: ["8080:80"], secrets: [password], volumes: ["files:/files"]}
  tool:
    image: "web:1"
    command: [tool]
    profiles: [tools]
    ports: ["8081:80"]
    depends_on: [web]
    environment: {TOKEN: "${TOKEN}"}
    secrets: [password]
    networks: [default, tools]
    volumes: ["files:/files", "./script:/script:ro"]
    x-allow-egress: [{service: web}]
  twin: {image: "web:1", profiles: [tools], volumes: ["files:/files"]}
  root: {image: "web:1", profiles: [tools], privileged: true}
  other: {image: "${UNSET}", profiles: [tools]}
networks: {tools: }
volumes: {files: }
secrets: {password: {file: password}}
`

// loadProfileService returns the request of "shoal run" in the working directory.
func loadProfileService(t *testing.T, stored stackspec.StoredInputs, key string) (r stackspec.OneOffRequest) {
	t.Helper()
	p, err := compose.LoadProfileService(t.Context(), compose.Options{Stack: "shop", Stored: stored.Inputs}, key)
	harness.Must(t, err)
	r.OmitVolumesInUse = true
	r.Undeployed = &stackspec.Undeployed{Stack: "shop", Spec: p.Spec}
	return r
}

func secretIDs(t *testing.T, api *client.Client, service string) (ids []string) {
	t.Helper()
	s, _, err := api.InspectService(t.Context(), service, swarm.ServiceInspectOptions{})
	harness.Must(t, err)
	for _, ref := range s.Spec.TaskTemplate.ContainerSpec.Secrets {
		ids = append(ids, ref.SecretID)
	}
	return ids
}

// It changes the working directory, so it is not parallel.
func TestAServiceBehindAProfileRunsWithoutChangingItsStack(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(name, content string) {
		harness.Must(t, os.WriteFile(filepath.Clean(name), []byte(content), 0o644))
	}
	for name, content := range map[string]string{"prod.yaml": profileCompose, "prod.env": "TOKEN=stored", "password": "live", "script": "1"} {
		write(name, content)
	}
	m := form(t, 1, 0).machines[0]
	api, err := client.New(client.Config{Host: "unix://" + m.socket()})
	harness.Must(t, err)
	if out, code := m.shoal("deploy", "--wait-timeout", "20s", "--resolve-image", "never", "-c", "prod.yaml", "--env-file", "prod.env", "shop"); code != 0 {
		t.Fatal(out)
	}
	write("compose.yaml", profileCompose)
	if out, _ := m.shoal("ps", "web"); !strings.Contains(out, "shop_web.1") {
		t.Errorf("a short name does not find the stack that was deployed from here:\n%s", out)
	}
	before, err := api.StackInputs(t.Context(), "shop")
	harness.Must(t, err)
	harness.Must(t, os.Remove("prod.env"))
	write("password", "of a developer")

	first, err := api.CreateStackOneOff(t.Context(), "shop_tool", loadProfileService(t, before, "tool"))
	harness.Must(t, err)
	write("script", "2")
	second, err := api.CreateStackOneOff(t.Context(), "shop_tool", loadProfileService(t, before, "tool"))
	harness.Must(t, err)

	job, _, err := api.InspectService(t.Context(), second.ServiceID, swarm.ServiceInspectOptions{})
	harness.Must(t, err)
	if env := job.Spec.TaskTemplate.ContainerSpec.Env; !slices.Equal(env, []string{"TOKEN=stored"}) || !job.Spec.NetworkPolicy.Restricts() {
		t.Errorf("the task has the variables %q and the policy %v", env, job.Spec.NetworkPolicy)
	}
	password := secretIDs(t, api, "shop_web")[0]
	inFirst := secretIDs(t, api, first.ServiceID)
	inSecond := secretIDs(t, api, second.ServiceID)
	if !slices.Contains(inSecond, password) || slices.Equal(inFirst, inSecond) {
		t.Errorf("the tasks have the secrets %q and %q; want the password %s, and two scripts", inFirst, inSecond, password)
	}
	harness.Must(t, os.Remove("password"))
	if out, _ := m.shoal("run", "--timeout", "1s", "shop_tool"); !strings.Contains(out, "the stack's copy of password") || strings.Contains(out, "secret data") {
		t.Errorf("without the file of a secret:\n%s", out)
	}
	write("password", "live")
	after, err := api.StackInputs(t.Context(), "shop")
	harness.Must(t, err)
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the stack has changed (-before +after):\n%s", diff)
	}
	if _, err := api.CreateStackOneOff(t.Context(), "shop_twin", loadProfileService(t, before, "twin")); !errdefs.IsConflict(err) {
		t.Errorf("a copy of the writer: %v", err)
	}
	withCommand := loadProfileService(t, before, "twin")
	withCommand.Args = []string{"list"}
	if _, err := api.CreateStackOneOff(t.Context(), "shop_twin", withCommand); err != nil {
		t.Errorf("the same image with another command: %v", err)
	}
	token, _ := m.shoal("token", "create", "-q", "--role", "deployer", "--stack", "shop", "ci")
	deployer := m.remoteUser(t)
	deployer.env["SHOAL_TOKEN"] = strings.Fields(token)[0]
	deployer.refused("run --timeout 10s shop_root", "requires the grant privileged")
	for name, want := range map[string]string{"shop_typo": "service shop_typo not found", "shop_other": "variable UNSET is not set"} {
		if out, code := m.shoal("run", name); code != 125 || !strings.Contains(out, want) {
			t.Errorf("run %s: exit %d, %q; want %q", name, code, out, want)
		}
	}
}
