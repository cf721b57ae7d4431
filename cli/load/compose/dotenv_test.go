package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBrokenDotEnvMattersOnlyIfUsed(t *testing.T) {
	unparsable := "A=1\nSET=2\nCOMPOSE_PROFILES=p\nQUOTE=\"open\n"
	unreadable := strings.Repeat("#", maxFile+1)
	for _, c := range []struct{ dotEnv, keys, needed string }{
		{unparsable, "", ""},
		{unreadable, `user: "$SET$$A"`, ""},
		{unparsable, `user: "${B:-x}"`, ""},
		{unreadable, `user: "${B:-x}"`, "B"},
		{unparsable, `user: "${A:-x}"`, "A"},
		{unparsable, `user: "${A:?}"`, "A"},
		{unparsable, "environment: [A]", "A"},
		{unparsable, "build: {context: ., args: [A]}", "A"},
		{unparsable, "build: {context: ., args: [A=1]}", ""},
		{unparsable, "post_start: [{command: x, environment: [A]}]", "A"},
		{unparsable, "profiles: [p]", "COMPOSE_PROFILES"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{".env": c.dotEnv, "Dockerfile": "", "compose.yaml": "services: {a: {image: a, " + c.keys + "}}"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Load(t.Context(), Options{Dir: dir, Stack: "s", Env: []string{"SET=1"}})
		if c.needed != "" && !strings.Contains(fmt.Sprint(err), "uses "+c.needed+",") {
			t.Errorf("%s: got %v, want an error about %s", c.keys, err, c.needed)
		}
		if c.needed == "" && (err != nil || !strings.Contains(fmt.Sprint(p.Warnings), ".env")) {
			t.Errorf("%s: got %v, want a warning", c.keys, err)
		}
	}
}

func TestStagingDoesNotGetTheVariablesOfDotEnv(t *testing.T) {
	for name, c := range map[string]struct {
		envFile, flags, inputs string
		isRefused              bool
	}{
		"staging":              {".env", "staging.env", "staging.env .env", true},
		"added by an override": {"[./.env, staging.env]", "staging.env", "staging.env .env", true},
		"as advised":           {"${ENV_FILE:-.env}", "staging.env", "staging.env", false},
		"no flag":              {".env", "", ".env", false},
		"the flag names it":    {".env", "./.env staging.env", ".env staging.env", false},
		"a missing file":       {"[{path: local.env, required: false}]", "staging.env", "staging.env", false},
	} {
		t.Run(name, func(t *testing.T) {
			service := "\n    image: web:1\n    env_file: " + c.envFile + "\n"
			t.Chdir(write(t, map[string]string{
				"compose.yaml": "services:\n  web:" + service + "  worker:" + service, ".env": "A=1", "staging.env": "ENV_FILE=staging.env",
			}))
			p, err := Load(t.Context(), Options{Stack: "shop", EnvFiles: strings.Fields(c.flags)})
			if c.isRefused {
				if err == nil || !strings.Contains(err.Error(), "compose.yaml:4: services.web.env_file: the variables of .env would reach web, worker") {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil || len(p.Warnings) > 0 {
				t.Fatal(err, p)
			}
			var inputs []string
			for _, path := range p.Inputs() {
				inputs = append(inputs, filepath.Base(path))
			}
			if got := strings.Join(inputs, " "); got != "compose.yaml "+c.inputs {
				t.Errorf("read %s", got)
			}
		})
	}
}
