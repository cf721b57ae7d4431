package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The sudo in this test reports where the user's login shell finds Go, and the go in its PATH is unusable.
func TestInstallUnderSudoFindsGoAndBuildsOutsideTheCheckout(t *testing.T) {
	usersGo, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	for name, script := range map[string]string{"go": "exit 1", "sudo": "echo '" + usersGo + "'"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "make", "--dry-run", "install")
	cmd.Dir = root
	cmd.Env = []string{"SUDO_USER=user", "PATH=" + bin + ":/usr/bin:/bin"}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "/go' build") || strings.Contains(string(out), " bin/") {
		t.Errorf("%v\n%s", err, out)
	}
}
