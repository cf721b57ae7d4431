package cli

import (
	"os/exec"
	"path/filepath"
	"testing"

	"shoal/api/stackspec"
)

func TestDeployFromACheckoutSendsItsCommit(t *testing.T) {
	file := volumeFile(t, "{}")
	git := exec.CommandContext(t.Context(), "sh", "-ec", "git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm first")
	git.Dir = filepath.Dir(file)
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f := newCluster(t)
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", file, "shop"); code != 0 {
		t.Fatalf("exit %d, stderr %q", code, stderr)
	}
	var sent stackspec.Deploy
	f.body(t, "POST /shoal/v1/stacks/shop", &sent)
	if sent.Commit.Subject != "first" {
		t.Errorf("sent the commit %+v", sent.Commit)
	}
}
