package cli

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

func volumeFile(t *testing.T, volume string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(path, []byte("services: {db: {image: a, volumes: [\"data:/data\"]}}\nvolumes: {data: "+volume+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDeployToManagerWithoutVolumes(t *testing.T) {
	f := newCluster(t)
	f.streams = func(w http.ResponseWriter, r *http.Request, _ string) bool {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		for _, field := range []string{`"Claims"`, `"ExternalVolumes"`} {
			if bytes.Contains(body, []byte(field)) {
				refuse(w, http.StatusBadRequest, "invalid JSON: json: unknown field "+field)
				return true
			}
		}
		return false
	}
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", volumeFile(t, "{x-claim: {}}"), "shop"); code != 1 || !strings.Contains(stderr, "shoal cluster finalize") || len(f.stacks) > 0 {
		t.Errorf("with a claim: exit %d, stderr %q", code, stderr)
	}
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", volumeFile(t, "{external: true}"), "shop"); code != 0 || len(f.stacks) != 1 {
		t.Errorf("with an external volume: exit %d, stderr %q", code, stderr)
	}
}

func TestExportHasTheStacksClaims(t *testing.T) {
	f := newCluster(t)
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", volumeFile(t, "{x-claim: {size: 1G}}"), "shop"); code != 0 {
		t.Fatal(stderr)
	}
	f.canned = map[string][]any{"GET /shoal/v1/volume-claims": {[]volumespec.ClaimStatus{
		{Claim: volumespec.Claim{Name: "shop_data", Size: 2 << 30, Labels: map[string]string{stackspec.Label: "shop"}}},
		{Claim: volumespec.Claim{Name: "unrelated"}},
	}}}
	for _, verb := range []string{"get", "export"} {
		stdout, stderr, code := f.run(t, "stack", verb, "shop")
		if code != 0 || !strings.Contains(stdout, "  data:\n    x-claim:\n      size: 2G\n") || strings.Contains(stdout, "unrelated") {
			t.Errorf("%s: exit %d, stderr %q, stdout:\n%s", verb, code, stderr, stdout)
		}
	}
}

func TestDeployFailsIfItsDiskDoesNotGrow(t *testing.T) {
	for owner, want := range map[string]int{"shop": 1, "other": 0} {
		claim := volumespec.ClaimStatus{
			Claim:   volumespec.Claim{Name: "data", Labels: map[string]string{stackspec.Label: owner}},
			Volumes: []volumespec.Volume{{Ref: "data", Disk: &volumespec.DiskStatus{Resizing: true, ResizeError: "over quota"}}},
		}
		f := newCluster(t)
		f.canned = map[string][]any{
			"POST /shoal/v1/stacks/shop":       {stackspec.Plan{Revision: 1, Changed: true, Actions: []stackspec.Action{{Kind: "claim", Action: stackspec.Update}}}},
			"GET /shoal/v1/stacks/shop":        {stackspec.Stack{Name: "shop", Revision: 1, Phase: stackspec.Deployed}},
			"GET /shoal/v1/volume-claims":      {[]volumespec.ClaimStatus{claim}},
			"GET /shoal/v1/volume-claims/data": {claim},
		}
		_, stderr, code := f.run(t, "stack", "deploy", "-c", volumeFile(t, "{x-claim: {size: 1G}}"), "shop")
		if code != want || strings.Count(stderr, "has not grown: over quota") != want {
			t.Errorf("a disk of stack %s: exit %d, stderr %q", owner, code, stderr)
		}
	}
}
