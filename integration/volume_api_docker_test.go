//go:build docker

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/tiertest"
)

// TestVolumeClients manages claims with the stock docker CLI and with compose files.
func TestVolumeClients(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	h := formSite(t, 1, 1).Host(1)
	expect := func(got, want string) {
		t.Helper()
		if got = strings.Join(strings.Fields(got), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	// The lab's engine may be older than the API version that introduced cluster volumes.
	volume := func(args ...string) string {
		t.Helper()
		out, err := h.Run(t.Context(), append([]string{"env", "DOCKER_API_VERSION=1.42", program(t, "DOCKER_BIN", "docker"), "-H", "unix://" + h.ShoalSocket(), "volume"}, args...)...)
		ok(t, err)
		return out
	}
	expect(volume("create", "--scope", "single", "--sharing", "all", "--required-bytes", "10M", "--group", "media", "photos"), "photos")
	expect(shoal(t, h, "volume", "claim", "ls", "--format", "{{.Name}} {{.Class}} {{.Access}} {{.Size}}"), "photos local node 10MiB")
	shoal(t, h, "service", "create", "--name", "viewer", "--quiet", "--no-resolve-image", "--mount", "type=cluster,source=group:media,target=/data", image)
	expect(volume("ls", "--cluster"), "VOLUME NAME GROUP DRIVER AVAILABILITY STATUS photos media local active in use (1 node)")
	volume("update", "--availability", "pause", "photos")
	expect(volume("inspect", "--format", "{{.ClusterVolume.Spec.Availability}}", "photos"), "pause")
	if out, err := tryDocker(t, h, "volume", "rm", "photos"); err == nil {
		t.Errorf("a claim in use was removed: %s", out)
	}
	shoal(t, h, "service", "rm", "viewer")
	volume("rm", "photos")
	expect(shoal(t, h, "volume", "ls", "--trash", "--format", "{{.Name}}"), "photos")

	file := filepath.Join(t.TempDir(), "compose.yaml")
	deploy := func(data string) string {
		t.Helper()
		text := "services: {db: {image: \"" + image + "\", volumes: [\"data:/data\", \"logs:/logs\"]}}\nvolumes: {logs: {}, data: " + data + "}\n"
		ok(t, os.WriteFile(file, []byte(text), 0o600))
		return shoal(t, h, "stack", "deploy", "--quiet", "--resolve-image", "never", "-c", file, "shop")
	}
	deploy("{}")
	task := shoal(t, h, "service", "ps", "--quiet", "shop_db")
	expect(deploy("{x-claim: {size: 10M}}"), "Creating claim shop_data")
	expect(deploy("{x-claim: {size: 20M}}"), "Updating claim shop_data")
	expect(shoal(t, h, "service", "ps", "--quiet", "shop_db"), strings.TrimSpace(task))
	if exported := shoal(t, h, "stack", "export", "shop"); !strings.Contains(exported, "size: 20M") {
		t.Errorf("the export lacks the claim:\n%s", exported)
	}
	shoal(t, h, "stack", "rm", "shop")
	expect(shoal(t, h, "volume", "ls", "--quiet", "--orphans"), "shop_logs")
	waitFor(t, "the engine to release the plain volume", func() (string, bool) {
		out, err := tryDocker(t, h, "volume", "rm", "shop_logs")
		return out, err == nil
	})
	expect(shoal(t, h, "volume", "ls", "--quiet"), "shop_data")
}
