package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

func TestOutputIsOneDocument(t *testing.T) {
	f := newCluster(t)
	file := composeFile(t, "nginx:1")
	stdout, stderr, code := f.run(t, "stack", "deploy", "-o", "json", "--wait", "--timeout", "1m", "-c", file, "shop")
	var result struct {
		stackspec.Plan
		Converged bool
	}
	err := json.Unmarshal([]byte(stdout), &result)
	if err != nil || code != 0 || !result.Converged || result.Revision != 1 || !strings.Contains(stderr, "Creating service") {
		t.Fatalf("exit %d, %v, stdout %s, stderr %s", code, err, stdout, stderr)
	}
	for _, line := range []string{
		"ps", "node ls", "service ls", "service inspect --pretty shop_web", "stack services none",
		"stack history shop", "stack diff shop 1 1",
	} {
		stdout, stderr, code := f.run(t, append(strings.Fields(line), "-o", "json")...)
		var list []json.RawMessage
		if err := json.Unmarshal([]byte(stdout), &list); err != nil || list == nil || code != 0 {
			t.Errorf("%s: exit %d, %v, stdout %s, stderr %s", line, code, err, stdout, stderr)
		}
	}
	if stdout, _, _ := f.run(t, "stack", "ls", "-o", "yaml"); !strings.Contains(stdout, " Revision: 1\n") {
		t.Errorf("YAML: %s", stdout)
	}
}

func TestDryRunSucceedsWithChanges(t *testing.T) {
	f := newCluster(t)
	file := composeFile(t, "nginx:1")
	for flag, want := range map[string]int{"--dry-run": 0, "--plan": 2} {
		if stdout, stderr, code := f.run(t, "stack", "deploy", flag, "-c", file, "shop"); code != want || !strings.Contains(stdout, "create") {
			t.Errorf("%s: exit %d, stdout %s, stderr %s", flag, code, stdout, stderr)
		}
	}
}

func TestStackNameDefaultsAsInCompose(t *testing.T) {
	f := newCluster(t)
	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte("name: named\nservices: {web: {image: 'nginx:1'}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for variable, want := range map[string]string{"": "named_web", "staging": "staging_web"} {
		t.Setenv("COMPOSE_PROJECT_NAME", variable)
		if stdout, stderr, code := f.run(t, "stack", "deploy", "-c", file); code != 0 || !strings.Contains(stdout, want) {
			t.Errorf("%q: exit %d, stdout %s, stderr %s", variable, code, stdout, stderr)
		}
	}
}
