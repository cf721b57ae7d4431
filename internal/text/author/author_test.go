package author

import (
	"strings"
	"testing"
)

func TestAStatedNameIsBoundedAndMarked(t *testing.T) {
	for stated, want := range map[string]string{
		"":                      "uid 0",
		`CORP\zoë.b`:            `CORP\zoë.b (unverified) as uid 0`,
		"token ci (admin)":      "token_ci__admin_ (unverified) as uid 0",
		"a\x1b[2J\n\xff\u202e":  "a__2J___ (unverified) as uid 0",
		strings.Repeat("é", 99): strings.Repeat("é", 32) + " (unverified) as uid 0",
	} {
		if got := Join(stated, "uid 0"); got != want {
			t.Errorf("%q: got %q, want %q", stated, got, want)
		}
	}
}

func TestBriefKeepsTheMark(t *testing.T) {
	for author, want := range map[string]string{
		Join("a-rather-long-name", "uid 0"): "a-rath… (unverified)",
		"token pipeline (deployer)":         "token pipeline (dep…",
		"automatic":                         "automatic",
	} {
		if got := Brief(author, 20); got != want {
			t.Errorf("%q: got %q, want %q", author, got, want)
		}
	}
}
