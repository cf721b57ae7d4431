package resolver

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// testRegistry has a private authority, and is also the engine of its resolver. Some tags cause an error.
type testRegistry struct {
	host     string
	resolver *Resolver

	config       registry.ServiceConfig
	engineDigest digest.Digest // empty: the engine gets none
	localRef     string        // that the engine wants verified

	mu             sync.Mutex
	content        map[string][]byte // by tag and by digest
	limitsDownload bool
	blocked        string // a digest
	requests       []string
}

func startRegistry(t *testing.T) *testRegistry {
	t.Helper()
	r := &testRegistry{content: map[string][]byte{}}
	server := httptest.NewTLSServer(r)
	t.Cleanup(server.Close)
	r.host = strings.TrimPrefix(server.URL, "https://")
	r.resolver = New(Config{Engine: r, CertsDir: t.TempDir()})
	dir := filepath.Join(r.resolver.cfg.CertsDir, r.host)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "ca.crt"), authority, 0o600)); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *testRegistry) RegistryConfig(context.Context) (registry.ServiceConfig, error) {
	return r.config, nil
}

func (r *testRegistry) InspectImage(context.Context, string, string) (found registry.DistributionInspect, _ error) {
	if r.engineDigest == "" {
		return found, errors.New("no route to host")
	}
	found.Descriptor.Digest = r.engineDigest
	return found, nil
}

func (r *testRegistry) CheckPinnable(_ context.Context, _ string, lookUp func(string) error) error {
	if r.localRef != "" && lookUp(r.localRef) != nil {
		return errors.New("built here")
	}
	return nil
}

func (r *testRegistry) put(tag string, content any) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	body, _ := json.Marshal(content) // plain structs
	d := digest.FromBytes(body).String()
	r.content[tag] = body
	r.content[d] = body
	return d
}

// push puts an index of images, each ARCHITECTURE=VERSION, under the tag 1.
func (r *testRegistry) push(images ...string) string {
	index := ocispec.Index{MediaType: ocispec.MediaTypeImageIndex}
	for _, image := range images {
		architecture, _, _ := strings.Cut(image, "=")
		index.Manifests = append(index.Manifests, ocispec.Descriptor{
			Digest: digest.FromString(image), Platform: &ocispec.Platform{OS: "linux", Architecture: architecture},
		})
	}
	return r.put("1", index)
}

// methods returns those of the requests since its last call.
func (r *testRegistry) methods() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	methods := strings.Join(r.requests, " ")
	r.requests = nil
	return methods
}

func (r *testRegistry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ref := path.Base(request.URL.Path)
	r.requests = append(r.requests, request.Method)
	_, password, _ := request.BasicAuth()
	switch body := r.content[ref]; {
	case ref == "private" && password != "right":
		w.Header().Set("Www-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
	case ref == "broken":
		w.WriteHeader(http.StatusBadGateway)
	case ref == "limited", r.limitsDownload && request.Method == http.MethodGet:
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusTooManyRequests)
	case ref == r.blocked:
		w.WriteHeader(http.StatusPreconditionFailed)
	case body == nil:
		w.WriteHeader(http.StatusNotFound)
	default:
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(body).String())
		_, _ = w.Write(body)
	}
}
