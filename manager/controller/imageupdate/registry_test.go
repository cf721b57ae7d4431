package imageupdate

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/opencontainers/go-digest"

	"shoal/raftstore/state/statetest"
)

// testRegistry has a private authority. It responds according to the tag.
type testRegistry struct {
	host     string
	resolver *Resolver

	mu       sync.Mutex
	requests []string
}

func startRegistry(t *testing.T) *testRegistry {
	t.Helper()
	r := &testRegistry{}
	server := httptest.NewTLSServer(r)
	t.Cleanup(server.Close)
	r.host = strings.TrimPrefix(server.URL, "https://")
	r.resolver = &Resolver{CertsDir: t.TempDir(), Inspect: func(context.Context, string, string) (found registry.DistributionInspect, _ error) {
		found.Descriptor.Digest = "from the engine"
		return found, nil
	}}
	dir := filepath.Join(r.resolver.CertsDir, r.host)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "ca.crt"), authority, 0o600)); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *testRegistry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tag := path.Base(request.URL.Path)
	r.requests = append(r.requests, request.Method+" "+tag)
	switch _, password, _ := request.BasicAuth(); {
	case tag == "private" && password != "right":
		w.Header().Set("Www-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
	case tag == "deleted":
		w.WriteHeader(http.StatusNotFound)
	case tag == "broken":
		w.WriteHeader(http.StatusBadGateway)
	case tag == "limited":
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusTooManyRequests)
	default:
		w.Header().Set("Content-Type", "application/vnd.oci.image.index.v1+json")
		w.Header().Set("Content-Length", "100")
		w.Header().Set("Docker-Content-Digest", digest.FromString(tag).String())
	}
}

func TestResponsesOfRegistries(t *testing.T) {
	r := startRegistry(t)
	for _, c := range []struct{ tag, password, want string }{
		{"1", "", digest.FromString("1").String()},
		{"private", "right", digest.FromString("private").String()},
		{"private", "wrong", "denies access"},
		{"private", "", "denies access"},
		{"deleted", "", "does not have this tag"},
		{"broken", "", "502 Bad Gateway"},
		{"limited", "", "429"},
		{"1", "", "is rate limiting until"},
	} {
		auth := ""
		if c.password != "" {
			auth, _ = registry.EncodeAuthConfig(registry.AuthConfig{Username: "u", Password: c.password})
		}
		if got := fmt.Sprint(r.resolver.Resolve(t.Context(), r.host+"/web:"+c.tag, auth)); !strings.Contains(got, c.want) {
			t.Errorf("%s with %q: %s, want %s", c.tag, c.password, got, c.want)
		}
	}
}

func TestTheEngineIsAskedIfOnlyItTrustsARegistry(t *testing.T) {
	r := startRegistry(t)
	r.resolver.CertsDir = t.TempDir()
	if got, err := r.resolver.Resolve(t.Context(), r.host+"/web:1", ""); got != "from the engine" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestFiftyServicesWithOneImageDownloadNoManifest(t *testing.T) {
	r := startRegistry(t)
	store := statetest.New()
	for i := range 50 {
		service, revision := statetest.Service(fmt.Sprint("web", i), 1, statetest.InStack(fmt.Sprint("stack", i%5)))
		service.Spec.TaskTemplate.ContainerSpec.Image = r.host + "/web:1@" + digest.FromString("1").String()
		store.Put(service, revision)
	}
	tags := New(Config{Store: store, Resolve: r.resolver.Resolve}).List(t.Context(), store.View(), nil)
	if len(tags) != 50 || tags[0].Newest == "" || tags[0].HasMoved() || !slices.Equal(r.requests, []string{"HEAD 1"}) {
		t.Errorf("%d tags such as %+v after %q", len(tags), tags[0], r.requests)
	}
}
