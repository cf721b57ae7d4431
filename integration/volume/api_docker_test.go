//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// TestVolumeClients manages claims with the stock docker CLI and with compose files.
func TestVolumeClients(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	h := harness.FormSite(t, 1, 1).Host(1)
	expect := func(got, want string) {
		t.Helper()
		if got = strings.Join(strings.Fields(got), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	// The lab's engine may be older than the API version that introduced cluster volumes.
	volume := func(args ...string) string {
		t.Helper()
		out, err := h.Run(t.Context(), append([]string{"env", "DOCKER_API_VERSION=1.42", harness.DockerBin(), "-H", "unix://" + h.ShoalSocket(), "volume"}, args...)...)
		harness.Must(t, err)
		return out
	}
	expect(volume("create", "--scope", "single", "--sharing", "all", "--required-bytes", "10M", "--group", "media", "photos"), "photos")
	expect(harness.Shoal(t, h, "volume", "claim", "ls", "--format", "{{.Name}} {{.Class}} {{.Access}} {{.Size}}"), "photos local node 10MiB")
	harness.Shoal(t, h, "service", "create", "--name", "viewer", "--quiet", "--no-resolve-image", "--mount", "type=cluster,source=group:media,target=/data", harness.Image)
	expect(volume("ls", "--cluster"), "VOLUME NAME GROUP DRIVER AVAILABILITY STATUS photos media local active in use (1 node)")
	volume("update", "--availability", "pause", "photos")
	expect(volume("inspect", "--format", "{{.ClusterVolume.Spec.Availability}}", "photos"), "pause")
	if out, err := harness.TryDocker(t, h, "volume", "rm", "photos"); err == nil {
		t.Errorf("a claim in use was removed: %s", out)
	}
	harness.Shoal(t, h, "service", "rm", "viewer")
	volume("rm", "photos")
	expect(harness.Shoal(t, h, "volume", "ls", "--trash", "--format", "{{.Name}}"), "photos")

	file := filepath.Join(t.TempDir(), "compose.yaml")
	deploy := func(data string) string {
		t.Helper()
		text := "services: {db: {image: \"" + harness.Image + "\", volumes: [\"data:/data\", \"logs:/logs\"]}}\nvolumes: {logs: {}, data: " + data + "}\n"
		harness.Must(t, os.WriteFile(file, []byte(text), 0o600))
		return harness.Shoal(t, h, "stack", "deploy", "--quiet", "--resolve-image", "never", "-c", file, "shop")
	}
	deploy("{}")
	task := harness.Shoal(t, h, "service", "ps", "--quiet", "shop_db")
	expect(deploy("{x-claim: {size: 10M}}"), "Creating claim shop_data")
	expect(deploy("{x-claim: {size: 20M}}"), "Updating claim shop_data")
	expect(harness.Shoal(t, h, "service", "ps", "--quiet", "shop_db"), strings.TrimSpace(task))
	if exported := harness.Shoal(t, h, "stack", "export", "shop"); !strings.Contains(exported, "size: 20M") {
		t.Errorf("the export lacks the claim:\n%s", exported)
	}
	harness.Shoal(t, h, "stack", "rm", "shop")
	expect(harness.Shoal(t, h, "volume", "ls", "--quiet", "--orphans"), "shop_logs")
	harness.WaitFor(t, "the engine to release the plain volume", func() (string, bool) {
		out, err := harness.TryDocker(t, h, "volume", "rm", "shop_logs")
		return out, err == nil
	})
	expect(harness.Shoal(t, h, "volume", "ls", "--quiet"), "shop_data")
}
