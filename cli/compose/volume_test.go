package compose

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func loadVolume(t *testing.T, volume string) *Project {
	t.Helper()
	file := "services: {db: {image: a, volumes: [\"data:/data\"]}}\nvolumes:\n  data: " + volume + "\n"
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "shop", Dir: "/"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestClaimDoesNotChangeServices(t *testing.T) {
	plain := loadVolume(t, "{}")
	for _, volume := range []string{"{x-claim: }", "{x-claim: {}}", "{x-claim: {size: 1G, on_node_loss: empty}}", "{driver: nas, x-cluster-spec: {}}"} {
		p := loadVolume(t, volume)
		if len(p.Spec.Claims) != 1 || p.Spec.Claims[0].Name != "shop_data" {
			t.Errorf("%s: claims %+v", volume, p.Spec.Claims)
		}
		if diff := cmp.Diff(plain.Spec.Services, p.Spec.Services); diff != "" {
			t.Errorf("%s would replace tasks:\n%s", volume, diff)
		}
	}
}

func TestMisspelledClaimIsReported(t *testing.T) {
	p := loadVolume(t, "{x-claims: {size: 1G}}")
	if len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], `did you mean "x-claim"?`) {
		t.Errorf("warnings: %q", p.Warnings)
	}
}
