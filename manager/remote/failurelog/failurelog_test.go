package failurelog

import (
	"strings"
	"testing"
)

func TestTrim(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"what fits is unchanged":    {"a\n\n\t" + strings.Repeat("b", 900), "a\n\n\t" + strings.Repeat("b", 900)},
		"a long line is shortened":  {"cause\n" + strings.Repeat("€", 900), "cause\n" + strings.Repeat("€", 166) + "…"},
		"then old lines are lost":   {"old\n" + strings.Repeat("line\n", 200), strings.Repeat("line\n", 200)},
		"invalid bytes are visible": {"a\xff", "a\uFFFD"},
	} {
		if got := Trim(c.text, 1000); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
