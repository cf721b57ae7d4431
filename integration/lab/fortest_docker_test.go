//go:build docker

package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestFailedTestKeepsItsLogs(t *testing.T) {
	if os.Getenv("SHOAL_LAB_FAIL") != "" {
		h := ForTest(t, Config{Hosts: 1, NoEngines: true}).Host(1)
		putFile(t, h.Engine().LogPath(), "last line")
		t.FailNow()
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "SHOAL_LAB_FAIL=1", "SHOAL_TEST_LOGS=")
	out, _ := cmd.Output() // it fails on purpose
	_, rest, _ := strings.Cut(string(out), "the hosts' logs are in ")
	dir, _, _ := strings.Cut(rest, "\n")
	if !strings.Contains(dir, t.Name()) {
		t.Fatalf("the failed test does not name its logs:\n%s", out)
	}
	defer os.RemoveAll(dir)
	if _, err := Sweep(); err != nil {
		t.Fatal(err)
	}
	if got := tail(filepath.Join(dir, "h1", "engine.log"), 100); got != "last line" {
		t.Errorf("the kept log contains %q", got)
	}
}
