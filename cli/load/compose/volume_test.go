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
	got := findings(t, "services: {db: {image: a, volumes: ['data:/data']}}\nvolumes: {data: {x-claims: {size: 1G}}}")
	if len(got) != 1 || !strings.Contains(got[0], `has no effect; did you mean "x-claim"?`) {
		t.Errorf("got %q", got)
	}
}
