package registrylogin

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const host = "registry.example"

// fakeRegistry accepts one password, and shows its images only to the user owner.
type fakeRegistry struct {
	password string
	isDown   bool
}

func (f *fakeRegistry) registries() Registries {
	return Registries{
		Login: func(_ context.Context, c registry.AuthConfig) error {
			if f.isDown {
				return errors.New("connection refused")
			}
			if c.Password != f.password {
				return errdefs.ErrUnauthenticated
			}
			return nil
		},
		Inspect: func(_ context.Context, _, auth string) (registry.DistributionInspect, error) {
			if c, _ := registry.DecodeAuthConfig(auth); c.Username != "owner" {
				return registry.DistributionInspect{}, errdefs.ErrPermissionDenied
			}
			return registry.DistributionInspect{}, nil
		},
	}
}

func newStore(t *testing.T) *statetest.Store {
	t.Helper()
	store := statetest.New()
	store.Put(&state.Cluster{FeatureLevel: state.Level})
	return store
}

func logIn(t *testing.T, store *statetest.Store, f *fakeRegistry, spec imagespec.LoginSpec, password string) error {
	t.Helper()
	spec.Registry = host
	login, err := f.registries().Prepare(t.Context(), store.View(), imagespec.LoginRequest{LoginSpec: spec, Password: password})
	if err != nil {
		return err
	}
	return store.Update(t.Context(), func(v *state.View) ([]state.Change, error) { return PlanPut(v, login) })
}

func passwordOf(v *state.View, stack string) string {
	credentials, _ := registry.DecodeAuthConfig(v.RegistryAuth(stack, host+"/web:1", ""))
	return credentials.Password
}

func installProgram(t *testing.T, dir, script string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "docker-credential-test"), []byte("#!/bin/sh\n"+script), 0o700); err != nil { //nolint:gosec // it must be executable
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
}

func TestANewPasswordKeepsTheStacksOfALogin(t *testing.T) {
	store, f := newStore(t), &fakeRegistry{password: "first"}
	errFirst := logIn(t, store, f, imagespec.LoginSpec{Username: "u", Stacks: []string{"shop-*"}}, "first")
	f.password = "second"
	if err := errors.Join(errFirst, logIn(t, store, f, imagespec.LoginSpec{Username: "u"}, "second")); err != nil {
		t.Fatal(err)
	}
	for stack, want := range map[string]string{"shop-a": "second", "blog": "", "": ""} {
		if got := passwordOf(store.View(), stack); got != want {
			t.Errorf("stack %q gets the password %q, want %q", stack, got, want)
		}
	}
	if got := store.View().RegistryAuth("shop-a", "other.example/web", "own"); got != "own" {
		t.Errorf("another registry gets %q", got)
	}
}

func TestALoginDoesNotTakeAnImageFromAService(t *testing.T) {
	store, f := newStore(t), &fakeRegistry{password: "p"}
	service, revision := statetest.Service("web", 1)
	service.Spec.TaskTemplate.ContainerSpec.Image = host + "/web:1"
	service.RegistryAuth, _ = registry.EncodeAuthConfig(registry.AuthConfig{Username: "owner"})
	store.Put(service, revision)
	if err := logIn(t, store, f, imagespec.LoginSpec{Username: "stranger"}, "p"); err == nil || !strings.Contains(err.Error(), "service web") {
		t.Errorf("another account: %v", err)
	}
	errLimited := logIn(t, store, f, imagespec.LoginSpec{Username: "stranger", Stacks: []string{"blog"}}, "p")
	if err := errors.Join(errLimited, logIn(t, store, f, imagespec.LoginSpec{Username: "owner", Stacks: []string{"*"}}, "p")); err != nil {
		t.Error(err)
	}
}

func TestRenewal(t *testing.T) {
	store, f, dir := newStore(t), &fakeRegistry{password: "1"}, t.TempDir()
	prints := func(secret string) string { return `echo '{"Username": "AWS", "Secret": "` + secret + `"}'` }
	installProgram(t, dir, prints("1"))
	if err := logIn(t, store, f, imagespec.LoginSpec{Program: "test"}, ""); err != nil {
		t.Fatal(err)
	}
	var since time.Time
	for _, step := range []struct {
		name, script     string
		registry         fakeRegistry
		password, failed string
	}{
		{"a new token", prints("2"), fakeRegistry{password: "2"}, "2", ""},
		{"the program fails", "echo leaked; echo leaked >&2; exit 1", fakeRegistry{password: "2"}, "2", "failed on manager"},
		{"the program prints no JSON", "echo leaked", fakeRegistry{password: "2"}, "2", "did not print"},
		{"a token during an outage", prints("3"), fakeRegistry{isDown: true}, "3", "connection refused"},
		{"a token that is refused", prints("4"), fakeRegistry{password: "3"}, "3", "rejected"},
		{"an outage resolves nothing", prints("3"), fakeRegistry{isDown: true}, "3", "rejected"},
		{"repaired", prints("5"), fakeRegistry{password: "5"}, "5", ""},
	} {
		installProgram(t, dir, step.script)
		*f = step.registry
		if err := (Renewer{Store: store, Registries: f.registries()}).renew(t.Context(), store.View().RegistryLogin(host)); err != nil {
			t.Fatal(err)
		}
		failure := store.View().RegistryLogin(host).Failure
		hasWantedError := strings.Contains(failure.Error, step.failed) && (failure.Error == "") == (step.failed == "")
		if got := passwordOf(store.View(), "shop"); got != step.password || !hasWantedError || strings.Contains(failure.Error, "leaked") {
			t.Errorf("%s: password %q, failure %q", step.name, got, failure.Error)
		}
		if !since.IsZero() && failure.Error != "" && !failure.Since.Equal(since) {
			t.Errorf("%s: the failure began again", step.name)
		}
		since = failure.Since
	}
}

func TestInvalidLogins(t *testing.T) {
	for want, request := range map[string]imagespec.LoginRequest{
		"invalid registry":      {LoginSpec: imagespec.LoginSpec{Registry: "myuser", Username: "u"}, Password: "p"},
		"invalid program":       {LoginSpec: imagespec.LoginSpec{Registry: host, Program: "../sh"}},
		"either a program":      {LoginSpec: imagespec.LoginSpec{Registry: host, Program: "p", Username: "u"}},
		"and a password":        {LoginSpec: imagespec.LoginSpec{Registry: host, Username: "u"}},
		"exceed 16 KiB":         {LoginSpec: imagespec.LoginSpec{Registry: host, Username: "u"}, Password: strings.Repeat("p", 17<<10)},
		"invalid stack pattern": {LoginSpec: imagespec.LoginSpec{Registry: host, Program: "p", Stacks: []string{"a,b"}}},
	} {
		if err := request.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
