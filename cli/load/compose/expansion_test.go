package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// numbered repeats a format with the numbers from 1 to n.
func numbered(n int, format string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i+1, i)
	}
	return text.String()
}

func TestExpansionIsBoundedByBytes(t *testing.T) {
	long := strings.Repeat("x", 500_000)
	const service = "services:\n a:\n  image: a\n"
	doubling := "V0=x\n" + numbered(40, "V%d=${V%d}${V%[2]d}\n")
	for name, c := range map[string]struct {
		compose, other string
		accepted       bool
	}{
		"a few aliases":     {compose: "x-t: &t " + long + "\n" + service + "  environment:\n" + numbered(8, "   K%[1]d: *t\n"), accepted: true},
		"aliases":           {compose: "x-t: &t " + long + "\n" + service + "  environment:\n" + numbered(4000, "   K%[1]d: *t\n")},
		"merges":            {compose: "x-t: &t {K: " + long + "}\n" + service + numbered(4000, "x-%[1]d: {<<: *t}\n")},
		"keys":              {compose: "x-t: &t " + long + "\n" + service + numbered(4000, "x-%[1]d: {*t : 1}\n")},
		"values below keys": {compose: service + "x-a:\n ? " + long + "\n :\n" + numbered(4000, "  - %[1]d\n")},
		"variables":         {compose: service + "  environment:\n" + numbered(4000, "   K%[1]d: $BIG\n")},
		"passed through":    {compose: service + numbered(1000, " s%[1]d: {image: a, environment: [BIG]}\n")},
		"without a value":   {compose: service + numbered(1000, " s%[1]d: {image: a, environment: {BIG: }}\n")},
		"secrets":           {compose: service + "secrets:\n" + numbered(1000, " s%[1]d: {environment: BIG}\n")},
		"extends":           {compose: service + "  user: " + long + "\n" + numbered(4000, " s%[1]d: {extends: a}\n")},
		"env_file":          {compose: service + "  env_file: other\n", other: doubling},
		"included env_file": {compose: "include: [{path: other, env_file: other}]\n" + service, other: doubling},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for name, text := range map[string]string{"compose.yaml": c.compose, "other": c.other} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := Load(t.Context(), Options{Dir: dir, Stack: "s", Env: []string{"BIG=" + long}})
			if c.accepted && err != nil || !c.accepted && !strings.Contains(fmt.Sprint(err), "more than 16 MiB after expanding") {
				t.Errorf("got %.300v", err)
			}
		})
	}
}
