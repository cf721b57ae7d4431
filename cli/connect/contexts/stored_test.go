package contexts_test

import (
	"testing"

	"shoal/cli/connect/contexts"
	"shoal/integration/stored"
)

func TestLoginsOfReleasesLoad(t *testing.T) {
	stored.Each(t, stored.LevelLogin, func(t *testing.T, f stored.Fixture) {
		if len(f.Logins) == 0 {
			t.Fatal("the fixture has no login")
		}
		for _, want := range f.Logins {
			checkLogin(t, f.Path(want.Dir), want)
			if err := contexts.Update(f.Path(want.Dir), func(*contexts.Store) error { return nil }); err != nil {
				t.Fatal(err)
			}
			checkLogin(t, f.Path(want.Dir), want) // in today's form
		}
	})
}

func checkLogin(t *testing.T, dir string, want stored.Login) {
	t.Helper()
	s, err := contexts.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	c := s.Current()
	if c == nil || c.Host() != want.Host || (want.Name != "" && c.Name != want.Name) {
		t.Fatalf("%s: the current context is %+v, want %+v", want.Dir, c, want)
	}
	if token, err := s.TokenOf(c.Login); err != nil || token == "" || token != want.Token {
		t.Errorf("%s: the token is %q, want %q: %v", want.Dir, token, want.Token, err)
	}
}
