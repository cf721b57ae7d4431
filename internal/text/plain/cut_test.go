package plain

import "testing"

func TestCut(t *testing.T) {
	for _, c := range []struct {
		text, byCharacters, byBytes string
	}{
		{"", "", ""},
		{"abcdef", "abcdef", "abcdef"},
		{"abcdefg", "abcde…", "abc…"},
		{"ääääää", "ääääää", "ä…"},
	} {
		if got := Cut(c.text, 6); got != c.byCharacters {
			t.Errorf("Cut(%q) = %q, want %q", c.text, got, c.byCharacters)
		}
		if got := CutBytes(c.text, 6); got != c.byBytes {
			t.Errorf("CutBytes(%q) = %q, want %q", c.text, got, c.byBytes)
		}
	}
	if got := Cut("abc", 0); got != "abc" {
		t.Errorf("without a limit: %q", got)
	}
}
