package command

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/cli/connect/contexts"
)

const fakeHelper = `#!/bin/sh
case $1 in
store) cat >"$0.stored";;
get) cat "$0.stored";;
erase) rm "$0.stored";;
esac
`

func storeLogin(s *Shell, hosts ...string) error {
	_, err := s.storeContext(contexts.Context{Hosts: hosts, Token: "hunter2"})
	return err
}

func TestStoredLogin(t *testing.T) {
	const a, b, other = "tcp://a.invalid:2377", "tcp://b.invalid:2377", "tcp://c.invalid:2377"
	for _, helper := range []string{"", "fake"} {
		dir := t.TempDir()
		t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
		var stderr strings.Builder
		s := &Shell{Err: &stderr, Getenv: func(key string) string { return map[string]string{"DOCKER_CONFIG": dir}[key] }}
		if err := errors.Join(
			os.WriteFile(filepath.Join(dir, "docker-credential-fake"), []byte(fakeHelper), 0o700),
			os.WriteFile(filepath.Join(dir, "config.json"), []byte(`{"credsStore":"`+helper+`"}`), 0o600),
			storeLogin(s, a, b),
		); err != nil {
			t.Fatal(err)
		}
		data, _ := os.ReadFile(contexts.Path(dir))
		if plain := helper == ""; strings.Contains(string(data), "hunter2") != plain || strings.Contains(stderr.String(), "unencrypted") != plain {
			t.Errorf("helper %q: stored %s and warned %q", helper, data, &stderr)
		}
		for addr, want := range map[string]string{"": "hunter2", b: "hunter2", other: "", a + "," + other: "", "ssh://a.invalid": ""} {
			h, err := Host{Addr: addr}.resolve(s.Getenv, false)
			if h.token != want {
				t.Errorf("helper %q: host %q gets the token %q: %v", helper, addr, h.token, err)
			}
		}
		_, err := s.Logout()
		left, _ := os.ReadDir(dir)
		if err != nil || len(left) != 3 { // the helper, Docker's configuration and the lock
			t.Errorf("helper %q: logout left %v: %v", helper, left, err)
		}
	}
}

func TestDefaultKeepsTheLogin(t *testing.T) {
	const old, created = "tcp://a.invalid:2377", "ssh://root@b.invalid"
	dir := t.TempDir()
	var stderr strings.Builder
	s := &Shell{Err: &stderr, Getenv: func(key string) string { return map[string]string{"DOCKER_CONFIG": dir}[key] }}
	if err := errors.Join(storeLogin(s, old), s.SetDefault(created)); err != nil {
		t.Fatal(err)
	}
	if h, err := (Host{}).resolve(s.Getenv, false); h.Addr != created || h.token != "" {
		t.Errorf("the default is %s with the token %q: %v", h, h.token, err)
	}
	if h, err := (Host{Addr: old}).resolve(s.Getenv, false); h.token != "hunter2" || !strings.Contains(stderr.String(), "context use a.invalid") {
		t.Errorf("the earlier login has the token %q: %v\n%s", h.token, err, &stderr)
	}
	if hosts, err := s.Logout(); len(hosts) != 1 || hosts[0] != created {
		t.Errorf("logged out of %v: %v", hosts, err)
	}
	if !strings.Contains(stderr.String(), "Other clusters are still stored") {
		t.Errorf("the logout does not mention the earlier login:\n%s", &stderr)
	}
}
