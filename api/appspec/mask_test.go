package appspec_test

import (
	"testing"

	"shoal/api/appspec"
)

func TestMask(t *testing.T) {
	mask := appspec.Mask("hunter2", "hunter2-long", `p@ss "it's"`, "line one\nline two\n", "on", "")
	for text, want := range map[string]string{
		"PASSWORD=hunter2":                "PASSWORD=(hidden)",
		"a hunter2-long b":                "a (hidden) b",
		"aHVudGVyMg==":                    "(hidden)",
		`"p@ss \"it's\""`:                 `"(hidden)"`,
		`'p@ss "it''s"'`:                  `'(hidden)'`,
		"db://u:p%40ss+%22it%27s%22@host": "db://u:(hidden)@host",
		"  line one\n  line two":          "  (hidden)\n  (hidden)",
		"version: on":                     "version: on",
	} {
		if got := mask.Replace(text); got != want {
			t.Errorf("Replace(%q) = %q, want %q", text, got, want)
		}
	}
}
