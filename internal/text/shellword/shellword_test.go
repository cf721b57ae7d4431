package shellword

import (
	"slices"
	"testing"
)

func TestSplitAndJoin(t *testing.T) {
	for line, want := range map[string][]string{
		" ":                    nil,
		"psql -U  app":         {"psql", "-U", "app"},
		`web echo 'a  b'`:      {"web", "echo", "a  b"},
		`a"b c"'d' '' "it's"`:  {"ab cd", "", "it's"},
		`a\ b "\"\n\\" '\'`:    {"a b", `"\n\`, `\`},
		`echo $HOME | wc; é #`: {"echo", "$HOME", "|", "wc;", "é", "#"},
	} {
		for _, line := range []string{line, Join(want)} {
			if got, err := Split(line); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
			}
		}
	}
	for _, line := range []string{`'a`, `a "b`, `a\`, `"a\"`} {
		if got, err := Split(line); err == nil {
			t.Errorf("%s: got %q, want an error", line, got)
		}
	}
}
