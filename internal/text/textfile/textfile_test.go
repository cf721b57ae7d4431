package textfile

import "testing"

func TestEncodingsAndLineEndings(t *testing.T) {
	for name, c := range map[string]struct{ file, decoded, converted string }{
		"UTF-8":                  {"é\nb", "é\nb", "é\nb"},
		"byte order mark":        {"\ufeffé\r\n", "é\r\n", "é\n"},
		"UTF-16 little endian":   {"\xff\xfe\xe9\x00\r\x00\n\x00", "é\r\n", "é\n"},
		"UTF-16 big endian":      {"\xfe\xff\x00\xe9\x00\n", "é\n", "é\n"},
		"invalid bytes":          {"a\xe9", "a\xe9", "a\xe9"},
		"invalid after the mark": {"\ufeffa\xe9", "a\xe9", "a\xe9"},
		"only CR":                {"a\rb", "a\rb", "a\nb"},
		"CR inside a line":       {"a\rb\n", "a\rb\n", "a\rb\n"},
		"empty":                  {},
	} {
		if got := string(Decode([]byte(c.file))); got != c.decoded {
			t.Errorf("%s: Decode returns %q, want %q", name, got, c.decoded)
		}
		if got := string(ToUTF8([]byte(c.file))); got != c.converted {
			t.Errorf("%s: ToUTF8 returns %q, want %q", name, got, c.converted)
		}
	}
}
