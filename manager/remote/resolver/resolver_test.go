package resolver

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/api/imagespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func node(id, architecture string) *state.Node {
	n := statetest.Node(id)
	n.Description.Hostname = id
	n.Description.Platform = swarm.Platform{OS: "linux", Architecture: architecture}
	return n
}

func (r *testRegistry) deploy(t *testing.T, store *statetest.Store, running ...string) imagespec.Resolution {
	t.Helper()
	return r.resolver.ResolveForStack(t.Context(), store.View(), "shop", Query{Image: r.host + "/web:1", Running: running})
}

func TestResponsesOfRegistries(t *testing.T) {
	r := startRegistry(t)
	r.put("private", ocispec.Index{})
	r.push("amd64=1")
	for _, c := range []struct {
		tag, password string
		isPeriodic    bool
		kind          imagespec.FailureKind
		message       string
	}{
		{tag: "private", password: "right"},
		{tag: "private", password: "wrong", kind: imagespec.RefusedLogin, message: "denies access"},
		{tag: "private", kind: imagespec.Denied, message: "denies access"},
		{tag: "deleted", kind: imagespec.NoImage, message: "does not have this tag"},
		{tag: "broken", message: "502 Bad Gateway"},
		{tag: "1", isPeriodic: true},
		{tag: "limited", kind: imagespec.RateLimited, message: "rate limit"},
		{tag: "1", isPeriodic: true, kind: imagespec.RateLimited, message: "is reached until"},
		{tag: "1"},
	} {
		q := Query{Image: r.host + "/web:" + c.tag, IsPeriodic: c.isPeriodic}
		if c.password != "" {
			q.Auth, _ = registry.EncodeAuthConfig(registry.AuthConfig{Username: "u", Password: c.password})
		}
		found := r.resolver.Resolve(t.Context(), q)
		got := query.Deref(found.Failure)
		if got.Kind != c.kind || !strings.Contains(got.Message, c.message) || (found.Descriptor.Digest == "") != (c.message != "") {
			t.Errorf("%+v: digest %q, failure %+v", c, found.Descriptor.Digest, got)
		}
	}
}

func TestOnlyThePlatformsOfNodesCount(t *testing.T) {
	r := startRegistry(t)
	store := statetest.New(node("n1", "x86_64"))
	running := r.push("amd64=1", "arm64=1")
	if found := r.deploy(t, store, running); !found.IsCurrent(running) || r.methods() != "HEAD" {
		t.Errorf("an unchanged tag needs more than one HEAD: %+v", found)
	}
	r.push("amd64=1", "arm64=2")
	for _, want := range []string{"HEAD GET GET HEAD", "HEAD HEAD"} {
		found := r.deploy(t, store, running)
		if got := r.methods(); !found.IsCurrent(running) || got != want {
			t.Errorf("after a change for another platform: %+v with %s, want %s", found, got, want)
		}
	}
	if r.deploy(t, statetest.New(node("n1", "x86_64"), node("n2", "aarch64")), running).IsCurrent(running) {
		t.Error("the new image for the second node is ignored")
	}
	r.blocked = running
	if found := r.deploy(t, store, running); found.IsCurrent(running) || found.Failure != nil {
		t.Errorf("a digest that cannot be pulled is kept: %+v", found)
	}
}

func TestARateLimitDoesNotHideAMovedTag(t *testing.T) {
	r := startRegistry(t)
	r.engineDigest = digest.FromString("stale")
	running := r.push("amd64=1")
	newest := r.push("amd64=2")
	r.limitsDownload = true
	found := r.deploy(t, statetest.New(node("n1", "x86_64")), running)
	if found.IsCurrent(running) || !found.IsCurrent(newest) || query.Deref(found.Failure).Kind != imagespec.RateLimited {
		t.Errorf("%+v, failure %v", found, found.Failure)
	}
}

func TestImagesThatNodesCannotRun(t *testing.T) {
	r := startRegistry(t)
	service, revision := statetest.Service("web", 1, statetest.InStack("shop"))
	service.Spec.TaskTemplate.ContainerSpec.Image = r.host + "/web:1@" + r.push("amd64=1")
	store := statetest.New(node("n1", "x86_64"), service, revision, statetest.Task("t1", service.ID, 1, "n1"))
	r.push("arm64=2")
	if found := r.deploy(t, store); query.Deref(found.Failure).Kind != imagespec.NoPlatform {
		t.Errorf("an index for no node: %+v", found)
	}
	store.Put(node("n2", "aarch64"))
	if found := r.deploy(t, store); found.Failure != nil || found.Unsupported[service.Spec.Name] != "n1" {
		t.Errorf("an index for another node: %+v", found)
	}
	config := r.put("config", ocispec.Platform{OS: "linux", Architecture: "s390x"})
	r.put("1", ocispec.Manifest{MediaType: dockerManifest, Config: ocispec.Descriptor{Digest: digest.Digest(config)}})
	if failure := query.Deref(r.deploy(t, store).Failure); failure.Kind != imagespec.NoPlatform || !strings.Contains(failure.Message, "linux/s390x") {
		t.Errorf("a single image for no node: %+v", failure)
	}
}

func TestOnlyADatabaseIsReported(t *testing.T) {
	r := startRegistry(t)
	store := statetest.New(node("n1", "x86_64"))
	running := r.push("amd64=1")
	for name, database := range map[string]string{"db": "PostgreSQL", "uploads": ""} {
		service, revision := statetest.Service(name, 1, statetest.InStack("shop"))
		service.Spec.TaskTemplate.ContainerSpec.Image = r.host + "/web:1@" + running
		service.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: name, Target: "/data"}}
		store.Put(service, revision, &state.PersistentVolume{
			ID: name, Name: name, Slots: []string{name + ".1"}, PrivateTo: []string{name}, Database: database,
		})
	}
	if got := r.deploy(t, store, running).Databases; !slices.Equal(got, []string{"db"}) {
		t.Errorf("databases: %q", got)
	}
}

func TestTheConfigurationOfTheEngineApplies(t *testing.T) {
	r := startRegistry(t)
	want := r.push("amd64=1")
	plain := httptest.NewServer(r)
	defer plain.Close()
	plainHost := strings.TrimPrefix(plain.URL, "http://")
	insecure := func(host string) registry.ServiceConfig {
		return registry.ServiceConfig{IndexConfigs: map[string]*registry.IndexInfo{host: {Secure: false}}}
	}
	r.engineDigest = digest.FromString("from the engine")
	r.resolver.cfg.CertsDir = t.TempDir()
	for name, c := range map[string]struct {
		image  string
		config registry.ServiceConfig
		want   string
	}{
		"mirror":                     {"web:1", registry.ServiceConfig{Mirrors: []string{plain.URL + "/"}}, want},
		"insecure, with plain HTTP":  {plainHost + "/web:1", insecure(plainHost), want},
		"insecure, with its own CA":  {r.host + "/web:1", insecure(r.host), want},
		"plain HTTP is not guessed":  {plainHost + "/web:1", registry.ServiceConfig{}, r.engineDigest.String()},
		"only the engine trusts it":  {r.host + "/web:1", registry.ServiceConfig{}, r.engineDigest.String()},
		"only the engine gets there": {r.host + "/web:broken", insecure(r.host), r.engineDigest.String()},
	} {
		r.config = c.config
		if found := r.resolver.Resolve(t.Context(), Query{Image: c.image}); !found.IsCurrent(c.want) || found.Failure != nil {
			t.Errorf("%s: %+v, failure %v", name, found, found.Failure)
		}
	}
}

func TestALocalImageIsVerifiedWithoutADownload(t *testing.T) {
	r := startRegistry(t)
	store := statetest.New(node("n1", "x86_64"))
	earlier := r.push("amd64=1")
	running := r.push("amd64=2")
	for local, isPinned := range map[string]bool{running: true, earlier: true, digest.FromString("built").String(): false} {
		r.localRef = r.host + "/web@" + local
		found := r.deploy(t, store, running)
		if methods := r.methods(); found.IsCurrent(running) != isPinned || strings.Contains(methods, "GET") {
			t.Errorf("%s: %+v with %s", local, found, methods)
		}
	}
}
