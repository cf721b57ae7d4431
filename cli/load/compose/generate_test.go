package compose

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestGeneratedSecretsLoadAndMerge(t *testing.T) {
	const (
		service   = "services: {db: {image: a, secrets: [pw]}}\n"
		generated = "secrets: {pw: {x-generate: true}}\n"
	)
	for name, files := range map[string]map[string]string{
		"one file":    {"compose.yaml": "version: '3'\n" + service + generated + "configs: {c: {environment: C}}"},
		"a variable":  {"compose.yaml": service + "secrets: {pw: {x-generate: '${GENERATE:-true}'}}"},
		"included":    {"compose.yaml": service + "include: [other.yaml]", "other.yaml": generated},
		"an anchor":   {"compose.yaml": service + "x-random: &random {x-generate: true}\nsecrets: {pw: {<<: *random}}"},
		"an override": {"compose.yaml": service + "secrets: {pw: {file: x}}", "compose.override.yaml": "secrets: {pw: !override {x-generate: true}}"},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Dir: filepath.Clean(write(t, files)), Stack: "shop", Env: []string{"C=text"}}
			p, err := Load(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(p.Spec.GeneratedSecrets, []string{"shop_pw"}) || len(p.Spec.Secrets) != 1 || p.Spec.Secrets[0].Data != nil {
				t.Errorf("generated: %q of %+v", p.Spec.GeneratedSecrets, p.Spec.Secrets)
			}
			for _, raw := range []bool{false, true} {
				var out strings.Builder
				if err := Merged(t.Context(), &out, o, raw); err != nil || !strings.Contains(out.String(), "x-generate:") {
					t.Errorf("merged, raw %t: %v\n%s", raw, err, &out)
				}
			}
		})
	}
}
