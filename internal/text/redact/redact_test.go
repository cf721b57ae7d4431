package redact

import "testing"

func TestNames(t *testing.T) {
	for name, want := range map[string]struct{ looks, may bool }{
		"POSTGRES_PASSWORD": {true, true},
		"DB_PW":             {true, true},
		"sentryDsn":         {true, true},
		"HASH_SALT":         {true, true},
		"PASSWORD_FILE":     {false, true},
		"topologyKey":       {false, true},
		"LOG_LEVEL":         {false, false},
	} {
		if looks, may := LooksSecret(name), MayBeSecret(name); looks != want.looks || may != want.may {
			t.Errorf("%s: LooksSecret %t, MayBeSecret %t, want %+v", name, looks, may, want)
		}
	}
}

func TestValueThatStartsWithAnotherIsHiddenWhole(t *testing.T) {
	if got := Replacer("***", "hunter", "hunter/2").Replace("hunter/2 hunter%2F2 hunter"); got != "*** *** ***" {
		t.Errorf("got %q", got)
	}
}
