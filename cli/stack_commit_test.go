package cli

import (
	"bytes"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestDeployFromACheckoutToAManagerWithoutCommits(t *testing.T) {
	file := volumeFile(t, "{}")
	git := exec.CommandContext(t.Context(), "sh", "-ec", "git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm first")
	git.Dir = filepath.Dir(file)
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f := newCluster(t)
	refused := 0
	f.streams = func(w http.ResponseWriter, r *http.Request, _ string) bool {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		hasCommit := bytes.Contains(body, []byte(`"Commit"`))
		if hasCommit {
			refused++
			refuse(w, http.StatusBadRequest, `invalid JSON: json: unknown field "Commit"`)
		}
		return hasCommit
	}
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", file, "shop"); code != 0 || len(f.stacks) != 1 || refused != 1 {
		t.Errorf("exit %d after %d refusals, stderr %q", code, refused, stderr)
	}
}
