package extension

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"shoal/api/ingress"
	"shoal/api/runspec"
)

const (
	pageFile = "../../../docs/reference/extensions.md"
	marker   = "<!-- make golden generates the rest of this page from cli/load/extension. -->\n"
)

func golden(t *testing.T, file, want string) {
	t.Helper()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is outdated; run make golden (%v)", file, err)
	}
}

func TestReferencePage(t *testing.T) {
	page, err := os.ReadFile(pageFile)
	if err != nil {
		t.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), marker)
	r := reference{first: map[string]string{}}
	r.WriteString(intro + marker)
	r.section("Services", ServiceKeys())
	r.section("Containers", Container(&runspec.Features{}))
	r.section("Volumes", new(Volume).Keys())
	r.section("Secrets", Secret(new(bool)))
	r.section("Top level", topLevelKeys())
	golden(t, pageFile, r.String())
}

func topLevelKeys() []Key {
	return slices.Concat(Context(new(string)), Rehearse(new(bool)), RouteOptions(new([]ingress.SharedOptions), Scope{}))
}

type reference struct {
	strings.Builder
	first map[string]string // the first path that has a set of keys
}

func (r *reference) section(title string, keys []Key) {
	fmt.Fprintf(r, "\n## %s\n\n| Key | Value | Meaning |\n|---|---|---|\n", title)
	r.rows("", keys)
}

func (r *reference) rows(prefix string, keys []Key) {
	for _, k := range keys {
		if k.Name == "" {
			continue
		}
		path, inner, kind, help := prefix+k.Name, k.Keys, cmp.Or(k.Kind, "any"), k.Help
		kind = strings.Replace(kind, "word", "`"+strings.Join(k.Words, "`, `")+"`", 1)
		kind = strings.Replace(kind, "boolean", "`true`, `false`", 1)
		if k.Flag.Name != "" {
			help += " (`--" + k.Flag.Name + "`)"
		}
		below := path
		if k.Item != nil {
			inner, below = k.Item.Keys, path+map[string]string{"list": "[]", "mapping": ".NAME"}[k.Kind]
		}
		var signature strings.Builder
		for _, entry := range inner {
			signature.WriteString(entry.Help)
		}
		if first := r.first[signature.String()]; first != "" && inner != nil {
			kind, inner = "like `"+first+"`", nil
		} else {
			r.first[signature.String()] = path
		}
		if path == "x-route-options" { // its keys are consecutive ones of x-route
			help += fmt.Sprintf("; each NAME has the keys of `x-route` from `%s` to `%s`", inner[0].Name, inner[len(inner)-1].Name)
			inner = nil
		}
		fmt.Fprintf(r, "| `%s` | %s | %s |\n", path, kind, help)
		r.rows(below+".", inner)
	}
}
