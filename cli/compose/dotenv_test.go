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
