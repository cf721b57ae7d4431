package remote

import (
	"strings"
	"testing"
)

func FuzzDestination(f *testing.F) {
	for _, seed := range []string{"h1", "ssh://root@192.0.2.1:22", "a@corp.test@[2001:db8::1]:2222", "::1", "-v"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Parse(text)
		if err != nil {
			return
		}
		for _, part := range []string{d.User, d.Host, d.Port} {
			if strings.HasPrefix(part, "-") || strings.ContainsAny(part, " \t\n'\"$`;%") {
				t.Errorf("%q has the part %q, which ssh or a shell would interpret", text, part)
			}
		}
		if again, err := Parse(d.String()); err != nil || again != d {
			t.Errorf("%q becomes %q, and then %q: %v", text, d, again, err)
		}
	})
}
