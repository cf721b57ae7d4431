package helperproc

import (
	"os/exec"
	"testing"
)

func TestHelperCannotGainPrivileges(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "grep", "-q", "^NoNewPrivs:.1", "/proc/self/status")
	if err := startWithoutNewPrivileges(cmd); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("no_new_privs is not set: %v", err)
	}
}
