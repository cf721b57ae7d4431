//go:build docker

package image

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/integration/harness"
)

// indexCompose has a database, which shoal knows by its port. Its node has the layers, because it has pushed them.
const indexCompose = `x-common: &common
  image: %s:multi
  deploy:
    update_config: {monitor: 100ms}
    placement: {constraints: [node.hostname == h1]}
services:
  web:
    <<: *common
    x-image-update: ${UPDATES:-notify}
    healthcheck: {test: [CMD, /bin/check, "http://127.0.0.1:8080/"], interval: 300ms, retries: 100}
  db:
    <<: *common
    expose: [5432]
    volumes: ["data:/data"]
volumes:
  data:
`

// compareIndexes deploys a tag with images for two platforms. It uses the images under the tags stable and slow.
func (s *followSite) compareIndexes(t *testing.T) {
	const deploy = "shoal deploy -c index.yaml multi"
	const other = "s390x"
	const own = runtime.GOARCH
	first := s.manifestOf(t, "stable")
	second := s.manifestOf(t, "slow")
	harness.Must(t, os.WriteFile(filepath.Join(s.admin.Dir, "index.yaml"), fmt.Appendf(nil, indexCompose, s.Repo), 0o600))
	wantImages := func(web, db string) {
		t.Helper()
		for service, want := range map[string]string{"multi_web": web, "multi_db": db} {
			if got := onOneDigest(t, s.RegistrySite, service, "multi"); got != want {
				t.Fatalf("%s runs %s, want %s", service, got, want)
			}
		}
	}
	wantNoDownload := func() {
		t.Helper()
		before := s.downloads(t)
		s.admin.Expect(t, deploy+" --dry-run && "+deploy, 0, "no changes")
		if count := s.downloads(t) - before; count != 0 {
			t.Errorf("unchanged deploys have downloaded %d manifests", count)
		}
	}

	running := s.pushIndex(t, map[string]ocispec.Descriptor{own: first, other: first})
	s.admin.Expect(t, deploy, 0)
	wantNoDownload()

	s.pushIndex(t, map[string]ocispec.Descriptor{own: first, other: second})
	s.admin.Expect(t, deploy, 0, "no changes")
	s.admin.Expect(t, "UPDATES=auto "+deploy+" && shoal image ls --format {{.Service}}:{{.Status}} multi", 0, "multi_web:current", "multi_db:current")
	s.admin.Expect(t, "UPDATES=notify "+deploy, 0)
	wantNoDownload()
	wantImages(running, running)

	s.pushIndex(t, map[string]ocispec.Descriptor{other: second})
	s.admin.Expect(t, deploy, 1, "does not exist for the platform of node h1")
	wantImages(running, running)

	newest := s.pushIndex(t, map[string]ocispec.Descriptor{own: second, other: second})
	harness.WaitFor(t, "the report of the database's node", func() (string, bool) {
		out := s.admin.Expect(t, deploy+" --dry-run", 0)
		return out, strings.Contains(out, "multi_db is a database")
	})
	s.admin.Expect(t, deploy, 0, "multi_db is a database and keeps its image", "--pull")
	wantImages(newest, running)
	s.admin.Expect(t, deploy+" --pull", 0)
	wantImages(newest, newest)
}

// callRegistry sends a request about a manifest, and returns the body of the response.
func (s *followSite) callRegistry(t *testing.T, tag, stdin string, args ...string) string {
	t.Helper()
	authority := filepath.Join(s.Host(1).Dir, "etc", "certs.d", s.Registry.Addr, "ca.crt")
	curl := []string{"curl", "-fsS", "-u", harness.RegUser + ":" + harness.RegPassword, "--cacert", authority}
	out, err := s.Host(1).RunInput(t.Context(), stdin, append(append(curl, args...), "https://"+s.Registry.Addr+"/v2/team/web/manifests/"+tag)...)
	harness.Must(t, err)
	return out
}

func (s *followSite) manifestOf(t *testing.T, tag string) (d ocispec.Descriptor) {
	t.Helper()
	const describe = `{"mediaType": "%header{content-type}", "digest": "%header{docker-content-digest}", "size": %header{content-length}}`
	accept := "Accept: application/vnd.docker.distribution.manifest.v2+json, " + ocispec.MediaTypeImageManifest
	harness.Must(t, json.Unmarshal([]byte(s.callRegistry(t, tag, "", "-I", "-H", accept, "-o", os.DevNull, "-w", describe)), &d))
	return d
}

// pushIndex puts manifests, by architecture, under the tag multi. It returns the pinned name.
func (s *followSite) pushIndex(t *testing.T, manifests map[string]ocispec.Descriptor) string {
	t.Helper()
	index := ocispec.Index{SchemaVersion: 2, MediaType: ocispec.MediaTypeImageIndex}
	for architecture, d := range manifests {
		d.Platform = &ocispec.Platform{OS: "linux", Architecture: architecture}
		index.Manifests = append(index.Manifests, d)
	}
	body, err := json.Marshal(index)
	harness.Must(t, err)
	s.callRegistry(t, "multi", string(body), "-X", "PUT", "-H", "Content-Type: "+index.MediaType, "--data-binary", "@-")
	return s.Repo + ":multi@" + digest.FromBytes(body).String()
}

// downloads counts the GET requests for manifests in the registry's access log.
func (s *followSite) downloads(t *testing.T) int {
	t.Helper()
	log, err := os.ReadFile(s.Registry.LogPath())
	harness.Must(t, err)
	count := strings.Count(string(log), `"GET /v2/team/web/manifests/`)
	if count == 0 {
		t.Fatal("the registry's log has not even the pulls")
	}
	return count
}
