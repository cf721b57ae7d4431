package compose

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

func TestInputThatIsKnownToBeWrong(t *testing.T) {
	const extends = "    extends: {file: base.yaml, service: base}"
	const secret = "    secrets: [pw]\nsecrets: {pw: {file: pw}}"
	for name, c := range map[string]struct {
		keys    string // of the service app
		files   map[string]string
		refusal string
	}{
		"a variable":       {"    environment: {A: '${A}'}", nil, "compose.yaml:4: services.app.environment.A: variable A is not set"},
		"all at once":      {"    command: $A $B\n    x-alow: []", nil, "A is not set*B is not set*x-alow: has no effect"},
		"a script":         {"    command: echo $madeUp", nil, "to keep it as written, use $$madeUp"},
		"a default":        {"    labels: {sum: '${SUM:-$2b$05$madeUp/x}'}", nil, `variable madeUp is not set: write "$$"`},
		"an extended file": {extends, map[string]string{"base.yaml": "services: {base: {user: $A}}"}, "base.yaml:1: services.base.user: variable A"},
		"an env file":      {"    env_file: app.env", map[string]string{"app.env": "B=hunter$fox"}, "app.env: the value of B uses a variable"},
		"a writable file":  {"    volumes: [./Caddyfile:/Caddyfile]", map[string]string{"Caddyfile": "a"}, "add :ro"},
		"ciphertext":       {secret, map[string]string{"pw": "-----BEGIN PGP MESSAGE-----"}, "would be deployed as ciphertext"},
		"no age key":       {strings.Replace(secret, "pw}", "pw.age}", 1), map[string]string{"pw.age": "a"}, "pass --age-key"},

		"an empty default":       {"    environment: {A: '${A:-}'}", nil, ""},
		"an empty value":         {"    environment: {A: '${A}'}", map[string]string{".env": "A="}, ""},
		"a bare name":            {"    environment: [A]", nil, ""},
		"a default that is idle": {"    user: '${A:-${B}}'", map[string]string{".env": "A=1"}, ""},
		"a disabled service":     {"  tools: {image: $A, profiles: [tools]}", nil, ""},
		"an unused base":         {extends, map[string]string{"base.yaml": "services: {base: {}, other: {user: $A}}"}, ""},
		"another tool's key":     {"x-casaos: {title: $A}", nil, ""},
		"x-generate for Compose": {"    secrets: [pw]\nsecrets: {pw: {environment: PW, x-generate: true}}", nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{"compose.yaml": appService + c.keys}
			maps.Copy(files, c.files)
			_, err := Load(t.Context(), Options{Dir: write(t, files), Stack: "s"})
			if (err == nil) != (c.refusal == "") || strings.Contains(fmt.Sprint(err), "hunter") {
				t.Fatalf("got %v", err)
			}
			for want := range strings.SplitSeq(c.refusal, "*") {
				if !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("no %q in %v", want, err)
				}
			}
		})
	}
}
