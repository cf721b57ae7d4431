package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func putFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestLogsOutliveTheLab(t *testing.T) {
	root, tmp := filepath.Join(t.TempDir(), "logs"), t.TempDir()
	t.Setenv("TMPDIR", tmp)
	logs := []string{"registry.log", "h1/daemon.log", "h1/engine.log", "h2/client.log"}
	for _, c := range []struct{ root, name, want string }{
		{root, "TestA/b c", root + "/TestA_b_c"},
		{root, "TestA/b c", root + "/TestA_b_c-2"},
		{root, "", root + "/lab"},
		{"", "TestA", tmp + "/shoal-logs-TestA-"},
	} {
		t.Setenv("SHOAL_TEST_LOGS", c.root)
		l := &Lab{cfg: Config{Dir: filepath.Join(tmp, "disks"), Name: c.name}}
		for _, file := range append(logs, "h1/engine.pid") {
			putFile(t, filepath.Join(l.Dir(), file), file)
		}
		dir, err := l.KeepLogs()
		if err != nil || !strings.HasPrefix(dir, c.want) {
			t.Fatalf("logs of %q are in %q, error %v; want %s", c.name, dir, err, c.want)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		for _, log := range logs {
			if got := tail(filepath.Join(dir, log), 100); got != log {
				t.Errorf("%s contains %q", log, got)
			}
		}
		if _, err := os.Stat(filepath.Join(dir, "h1/engine.pid")); err == nil {
			t.Error("a file that is not a log was kept")
		}
	}
}
