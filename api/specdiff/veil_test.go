package specdiff

import "testing"

func TestVeil(t *testing.T) {
	for value, want := range map[string]string{
		"A=1": "A=1", "DB_PASSWORD=x=y": "DB_PASSWORD=(hidden)", "--api-key=abc": "--api-key=(hidden)", "plain": "plain",
		"URL=https://example.com/a:b@c":  "URL=https://example.com/a:b@c",
		"URL=redis://:secret@cache:6379": "URL=redis://:(hidden)@cache:6379",
		"http://u:a@b@host":              "http://u:(hidden)@host",
		"http://u@host":                  "http://u@host",
	} {
		if got := Veil(value); got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}
