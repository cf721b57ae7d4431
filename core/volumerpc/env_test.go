package volumerpc

import (
	"strings"
	"testing"
)

func TestCredentialsAsPeopleSaveThem(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffA=1\r\n\r\n# comment\r\nB=2":      "A=1|B=2",
		`export A="x #y" # production`:           "A=x #y",
		"A='$x'\nB=a#b=/+ # comment":             "A=$x|B=a#b=/+",
		"\xff\xfeA\x00=\x00\xe9\x00\r\x00\n\x00": "A=é",
		"A=1\rB=2":                               "A=1|B=2",
		"A=1\nsecret":                            "line 2 of keys is not NAME=VALUE",
		"A\x00=\x001\x00":                        "keys is not UTF-8 text; save it in that encoding",
	} {
		env, err := ParseEnv(text, "keys")
		got := strings.Join(env, "|")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
