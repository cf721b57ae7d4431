package command

import (
	"io"
	"strings"
	"testing"

	"shoal/cli/connect/contexts"
)

// shellWith returns a shell whose user has a context for each host. The last one is current.
func shellWith(t *testing.T, hosts, variable string) *Shell {
	t.Helper()
	name, value, _ := strings.Cut(variable, "=")
	env := map[string]string{"DOCKER_CONFIG": t.TempDir(), name: value}
	s := &Shell{Err: io.Discard, Getenv: func(key string) string { return env[key] }}
	for host := range strings.FieldsSeq(hosts) {
		if err := s.SetDefault("ssh://" + host); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestAnnouncement(t *testing.T) {
	for _, c := range []struct {
		stored, variable string
		local            bool
		want             string
	}{
		{stored: "prod"},
		{stored: "prod", variable: "DOCKER_HOST=ssh://prod/run/shoal/shoal.sock"},
		{stored: "prod", variable: "DOCKER_HOST=" + DefaultEngine},
		{variable: "DOCKER_HOST=ssh://staging"},
		{variable: "DOCKER_HOST=unix:///engine.sock", local: true},
		{stored: "staging prod", want: `ssh://prod (context "prod")`},
		{stored: "prod", variable: "DOCKER_HOST=unix:///staging.sock", want: `ssh://prod (context "prod", ignoring DOCKER_HOST)`},
		{stored: "prod", variable: "DOCKER_CONTEXT=staging", want: `ssh://prod (context "prod", ignoring DOCKER_CONTEXT)`},
		{stored: "prod", variable: "SHOAL_HOST=ssh://staging", want: "ssh://staging"},
		{stored: "prod", local: true, want: "unix://" + DefaultSocket},
	} {
		s := shellWith(t, c.stored, c.variable)
		h, err := Host{}.resolve(s.Getenv, c.local)
		got := strings.TrimPrefix(strings.TrimSpace(h.announcement(s.Getenv)), "Using the cluster at ")
		if got != c.want || err != nil {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestScriptStartsNoDaemonOnALaptop(t *testing.T) {
	for _, c := range []struct {
		stored, variable string
		flags            Host
		isRefused        bool
	}{
		{stored: "prod", isRefused: true},
		{stored: "prod", flags: Host{Addr: "ssh://new"}},
		{stored: "prod", flags: Host{context: "prod"}},
		{stored: "prod", variable: "SHOAL_HOST=ssh://new"},
		{},
	} {
		s := shellWith(t, c.stored, c.variable)
		s.Host = c.flags
		if err := s.confirmNewDaemon("become a manager"); (err != nil) != c.isRefused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestFileContext(t *testing.T) {
	for _, c := range []struct {
		stored, variable string
		flags            Host
		want             string // the address, or a part of the error
		warnings         int
	}{
		{stored: "prod staging", want: "ssh://prod"},
		{stored: "prod staging", variable: "SHOAL_HOST=ssh://prod", want: "ssh://prod"},
		{stored: "prod staging", flags: Host{context: "prod"}, want: "ssh://prod"},
		{stored: "prod staging", flags: Host{context: "staging"}, want: "ssh://staging", warnings: 1},
		{stored: "prod", flags: Host{Addr: "ssh://other"}, want: "ssh://other", warnings: 1},
		{stored: "prod", variable: "SHOAL_HOST=ssh://other", want: "unset SHOAL_HOST"},
		{stored: "prod", variable: "SHOAL_HOST=ssh://prod,ssh://other", want: "unset SHOAL_HOST"},
		{stored: "staging", want: "shoal login --name prod"},
		{stored: "ci", variable: "SHOAL_HOST=ssh://ci", want: "ssh://ci"},
		{flags: Host{Addr: "unix:///git.sock"}, want: "unix:///git.sock"},
		{want: DefaultSocket, warnings: 1},
	} {
		s := shellWith(t, c.stored, c.variable)
		s.Host = c.flags
		err := s.UseFileContext("prod")
		h, _ := s.Host.resolve(s.Getenv, true)
		got := h.Addr
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || len(s.Warnings()) != c.warnings {
			t.Errorf("%+v: got %s with the warnings %q", c, got, s.Warnings())
		}
	}
}

func TestDirectoryContext(t *testing.T) {
	for name, c := range map[string]struct {
		stored      string
		flags       Host
		hasReadFile bool
		want        string // the address, or a part of the error
	}{
		"another current context": {stored: "prod staging", want: "ssh://prod"},
		"flag":                    {stored: "prod staging", flags: Host{context: "staging"}, want: "ssh://staging"},
		"another file":            {stored: "prod staging", hasReadFile: true, want: "ssh://staging"},
		"unknown name":            {stored: "staging", want: "shoal login --name prod"},
		"no contexts":             {want: DefaultSocket},
	} {
		s := shellWith(t, c.stored, "")
		s.Host = c.flags
		s.hasReadFile = c.hasReadFile
		s.DirectoryContext = func() string { return "prod" }
		err := s.useDirectoryContext()
		h, _ := s.Host.resolve(s.Getenv, false)
		got := h.Addr
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || len(s.Warnings()) > 0 {
			t.Errorf("%s: got %s with the warnings %q", name, got, s.Warnings())
		}
	}
}

func TestLogoutKeepsOtherClusters(t *testing.T) {
	s := shellWith(t, "a b c", "")
	for _, step := range []struct{ context, removed string }{{"typo", ""}, {"a", "ssh://a"}, {"", "ssh://c"}, {"", ""}} {
		s.Host.context = step.context
		if removed, err := s.Logout(); strings.Join(removed, ",") != step.removed {
			t.Errorf("%+v: removed %v, %v", step, removed, err)
		}
	}
	if store, _ := contexts.Load(s.ConfigDir()); store.Find("b") == nil || store.Current() != nil {
		t.Errorf("left %+v", store.All())
	}
}
