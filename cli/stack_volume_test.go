package cli

import (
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

func TestExportHasTheStacksClaims(t *testing.T) {
	f := newCluster(t)
	if _, stderr, code := f.run(t, "stack", "deploy", "-d", "-c", volumeFile(t, "{x-claim: {size: 1G}}"), "shop"); code != 0 {
		t.Fatal(stderr)
	}
	f.canned = map[string][]any{"GET /shoal/v1/volume-claims": {[]volumespec.ClaimStatus{
		{Name: "shop_data", Size: 2 << 30, Labels: map[string]string{stackspec.Label: "shop"}},
		{Name: "unrelated"},
	}}}
	for _, verb := range []string{"get", "export"} {
		stdout, stderr, code := f.run(t, "stack", verb, "shop")
		if code != 0 || !strings.Contains(stdout, "  data:\n    x-claim:\n      size: 2G\n") || strings.Contains(stdout, "unrelated") {
			t.Errorf("%s: exit %d, stderr %q, stdout:\n%s", verb, code, stderr, stdout)
		}
	}
}

func TestDeployFailsIfItsDiskDoesNotGrow(t *testing.T) {
	const refusal = "deploy again with the former size, 400MiB"
	disk := &volumespec.DiskStatus{Capacity: 400 << 20, Resizing: true, ResizeError: "over quota"}
	claim := volumespec.ClaimStatus{
		Name:    "data",
		Volumes: []volumespec.Volume{{Ref: "data", Location: volumespec.Location{Size: 1 << 30}, Disk: disk}},
	}
	for name, c := range map[string]struct {
		claim, action string
		isRepeated    bool
		isUnlisted    bool
		code          int
		want          string
	}{
		"it changes the claim":        {claim: "data", action: stackspec.Update, code: 1, want: refusal},
		"it is repeated":              {claim: "data", action: stackspec.Keep, isRepeated: true, code: 1, want: refusal},
		"it changes something else":   {claim: "data", action: stackspec.Keep, want: "WARNING: volume data has not grown"},
		"the claim is another's":      {claim: "other", action: stackspec.Update},
		"the claims cannot be listed": {claim: "data", action: stackspec.Update, isUnlisted: true, code: 1, want: "sizes of their volumes are unknown"},
	} {
		plan := stackspec.Plan{Revision: 1, Changed: !c.isRepeated, Actions: []stackspec.Action{{Kind: "claim", Name: c.claim, Action: c.action}}}
		f := newCluster(t)
		f.canned = map[string][]any{
			"POST /shoal/v1/stacks/shop":         {plan},
			"GET /shoal/v1/stacks/shop":          {stackspec.Stack{Name: "shop", Revision: 1, Phase: stackspec.Deployed}},
			"GET /shoal/v1/volume-claims":        {[]volumespec.ClaimStatus{claim}},
			"GET /shoal/v1/volume-claims/data":   {claim},
			"POST /shoal/v1/volumes/data/resize": {struct{}{}},
		}
		if c.isUnlisted {
			f.canned["GET /shoal/v1/volume-claims"] = []any{http.StatusForbidden}
		}
		_, stderr, code := f.run(t, "stack", "deploy", "-c", volumeFile(t, "{x-claim: {size: 1G}}"), "shop")
		isMentioned := strings.Contains(stderr, "volume data")
		if c.want == refusal && strings.Count(stderr, "has not grown: over quota") != 1 {
			t.Errorf("%s: the driver's reason is not printed once: %q", name, stderr)
		}
		if code != c.code || !strings.Contains(stderr, c.want) || c.want == "" && isMentioned {
			t.Errorf("%s: exit %d, stderr %q", name, code, stderr)
		}
	}
}
