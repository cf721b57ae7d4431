package specdiff

import (
	"cmp"
	"slices"
	"testing"
)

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

func TestVeilHidesOnlyTheSecretsOfALongerText(t *testing.T) {
	for _, test := range []struct {
		text, want string
		secrets    []string
	}{
		{text: "DB_PASSWORD_FILE=/run/secrets/db"},
		{text: "cat /run/secrets/db >/tmp/db; exec mariadbd --user=mysql"},
		{text: `export PGPASSWORD="$(cat /run/secrets/db)"; mariadb --password=$DB_PASSWORD --host=db`},
		{text: "host=wiki.test,port=80,forward_auth=sso_gate:80/check,forward_auth_signin=/login"},
		{text: "URL=https://auth.example.com/?page=1"},
		{"DB_PASSWORD=/one two", "DB_PASSWORD=(hidden)", []string{"/one two"}},
		{"SET PASSWORD FOR app = 'one'", "SET PASSWORD FOR app =(hidden)", []string{"one"}},
		{"KEY_FILE=one", "KEY_FILE=(hidden)", []string{"one"}},
		{"set -e\nA=1 TOKEN='one\ntwo' run --key=$2y$3 --b=2", "set -e\nA=1 TOKEN=(hidden) run --key=(hidden) --b=2", []string{"one\ntwo", "$2y$3"}},
		{"DB=host=db password=one user=app", "DB=host=db password=(hidden) user=app", []string{"one"}},
		{"[db]\npassword = one two\nuser = app", "[db]\npassword =(hidden)\nuser = app", []string{"one two"}},
		{"a://u:one@h/,b://u:two@h/?token=three", "a://u:(hidden)@h/,b://u:(hidden)@h/?token=(hidden)", []string{"one", "two", "three"}},
	} {
		if got := Veil(test.text); got != cmp.Or(test.want, test.text) {
			t.Errorf("%q is shown as %q", test.text, got)
		}
		if got := Passwords([]string{test.text}); !slices.Equal(got, test.secrets) {
			t.Errorf("%q has the passwords %q", test.text, got)
		}
	}
}
