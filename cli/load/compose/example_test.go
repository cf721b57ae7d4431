package compose

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	composecli "github.com/compose-spec/compose-go/v2/cli"
)

func TestTheExamplesLoadInDockerCompose(t *testing.T) {
	const root = "../../.."
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, first, _ := strings.Cut(string(readme), "```yaml\n")
	first, _, _ = strings.Cut(first, "```")
	dir := t.TempDir()
	fromReadme := filepath.Join(dir, "compose.yaml")
	err = errors.Join(
		os.WriteFile(fromReadme, []byte(first), 0o600),
		os.CopyFS(dir, os.DirFS(filepath.Join(root, "examples"))),
		os.Rename(filepath.Join(dir, "shop/.env.example"), filepath.Join(dir, "shop/.env")),
	)
	if err != nil {
		t.Fatal(err)
	}
	examples, err := filepath.Glob(filepath.Join(dir, "*/compose.yaml"))
	if err != nil || len(examples) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	required := []string{"DOMAIN=shop.example.com", "ADMIN_PASSWORD=secret"}
	for _, file := range append(examples, fromReadme) {
		options, err := composecli.NewProjectOptions([]string{file}, composecli.WithName("example"), composecli.WithEnv(required))
		if err == nil {
			_, err = options.LoadProject(t.Context())
		}
		if err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}
