//go:build docker

package image

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	oci "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestRegistryErrors runs on both image stores, which word the same responses differently.
func TestRegistryErrors(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	plainHTTP := []string{"--insecure-registry=0.0.0.0/0"}
	s := harness.FormSite(t, 2, 1, lab.HostConfig{EngineArgs: plainHTTP}, lab.HostConfig{Engine: "newest", ContainerdStore: true, EngineArgs: plainHTTP})
	scenarios := harness.Scenarios{}
	for store, h := range map[string]*lab.Host{"classic": s.Host(1), "containerd": s.Host(2)} {
		scenarios["WrongTag/"+store] = func(t *testing.T, s *harness.Site) { wrongTag(t, s, h) }
		for _, limited := range []string{"HEAD manifests,GET manifests", "GET manifests", "GET blobs"} {
			scenarios["RateLimit/"+store+"/"+limited] = func(t *testing.T, s *harness.Site) { rateLimit(t, s, h, limited) }
		}
	}
	s.Parallel(t, scenarios)
}

func wrongTag(t *testing.T, s *harness.Site, h *lab.Host) {
	r := startStandIn(t, s)
	service := r.createService(t, s, h, "typo")
	harness.AwaitOutput(t, s.Host(1), "why "+service, "check the name and tag of image "+r.addr+"/app:typo")
}

// rateLimit expects the first task to wait, and to start when the limit ends.
func rateLimit(t *testing.T, s *harness.Site, h *lab.Host, requests string) {
	r := startStandIn(t, s)
	r.limited.Store(&requests)
	service := r.createService(t, s, h, "1")
	harness.AwaitOutput(t, s.Host(1), "service ps --no-trunc "+service, "is overloaded or rate limiting; retrying")
	r.limited.Store(nil)
	s.Converged(t, s.Host(1), service, 1)
}

// standIn is a registry that has the image app:1, and can refuse requests as Docker Hub does.
type standIn struct {
	addr    string
	content map[string][]byte      // by tag or digest
	limited atomic.Pointer[string] // such as "GET blobs", separated by commas
}

func startStandIn(t *testing.T, s *harness.Site) *standIn {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(s.GatewayAddr(), "0"))
	harness.Must(t, err)
	r := &standIn{addr: listener.Addr().String(), content: map[string][]byte{}}
	r.addImage(t)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: r, ReadHeaderTimeout: time.Minute}}
	server.Start()
	t.Cleanup(server.Close)
	return r
}

// addImage gives each registry its own configuration blob, so that every engine must download one.
func (r *standIn) addImage(t *testing.T) {
	image := lab.WebImage("app:1", harness.WebBin(t))
	image.Env = []string{"REGISTRY=" + r.addr}
	saved, err := image.Tar()
	harness.Must(t, err)
	archive := tar.NewReader(bytes.NewReader(saved))
	next := func(mediaType string) oci.Descriptor {
		_, err := archive.Next()
		harness.Must(t, err)
		blob, err := io.ReadAll(archive)
		harness.Must(t, err)
		d := oci.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(blob), Size: int64(len(blob))}
		r.content[d.Digest.String()] = blob
		return d
	}
	manifest, err := json.Marshal(oci.Manifest{
		SchemaVersion: 2, MediaType: oci.MediaTypeImageManifest,
		Config: next(oci.MediaTypeImageConfig), Layers: []oci.Descriptor{next(oci.MediaTypeImageLayer)},
	})
	harness.Must(t, err)
	r.content["1"] = manifest
	r.content[digest.FromBytes(manifest).String()] = manifest
}

func (r *standIn) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	refuse := func(status int, code, message string) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"errors":[{"code":%q,"message":%q}]}`, code, message)
	}
	kind := path.Base(path.Dir(req.URL.Path))
	content := r.content[path.Base(req.URL.Path)]
	switch limited := r.limited.Load(); {
	case req.URL.Path == "/v2/":
	case limited != nil && strings.Contains(*limited, req.Method+" "+kind):
		refuse(http.StatusTooManyRequests, "TOOMANYREQUESTS", "You have reached your unauthenticated pull rate limit.")
	case content == nil:
		refuse(http.StatusNotFound, "MANIFEST_UNKNOWN", "manifest unknown")
	default:
		if kind == "manifests" {
			w.Header().Set("Content-Type", oci.MediaTypeImageManifest)
		}
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(content).String())
		http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(content))
	}
}

// createService returns the name of a service on h whose task is never replaced.
func (r *standIn) createService(t *testing.T, s *harness.Site, h *lab.Host, tag string) string {
	_, port, _ := net.SplitHostPort(r.addr)
	name := "app" + port
	harness.Shoal(t, s.Host(1), "service", "create", "-d", "--no-resolve-image", "--restart-condition", "none",
		"--name", name, "--constraint", "node.hostname=="+h.Name, r.addr+"/app:"+tag)
	return name
}
