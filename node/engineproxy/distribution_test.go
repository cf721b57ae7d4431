package engineproxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/image"

	"shoal/internal/net/wire"
)

func TestLocalImagesAreNotPinnedToDockerHub(t *testing.T) {
	for name, c := range map[string]struct {
		image, id, digest string
		pinned            bool
	}{
		"not on the node":          {"web:1", "", "", true},
		"pulled":                   {"web:1", "sha256:config", "web@sha256:hub", true},
		"built":                    {"web:1", "sha256:config", "", false},
		"tagged from another name": {"web:1", "sha256:config", "nginx@sha256:hub", false},
		"containerd store, pulled": {"me/web:1", "sha256:hub", "me/web@sha256:hub", true},
		"containerd store, built":  {"me/web:1", "sha256:built", "me/web@sha256:built", false},
		"names a registry":         {"reg.example/web:1", "sha256:config", "", true},
	} {
		e := proxyFor(t, func(w http.ResponseWriter, r *http.Request) {
			switch path := r.URL.Path; {
			case path == "/images/"+c.image+"/json" && c.id != "":
				wire.WriteJSON(w, image.InspectResponse{ID: c.id, RepoDigests: strings.Fields(c.digest)})
			case strings.HasPrefix(path, "/distribution/") && !strings.Contains(path, "sha256:built"):
				_, _ = io.WriteString(w, `{"Descriptor":{"digest":"sha256:newest"}}`)
			default:
				http.NotFound(w, r)
			}
		})
		got := responseTo(t, e.InspectDistribution, "/distribution/"+c.image+"/json")
		_, err := e.ResolveImage(t.Context(), c.image, "")
		if strings.Contains(got, "sha256:newest") != c.pinned || (err == nil) != c.pinned {
			t.Errorf("%s: got %s and %v, want pinned: %t", name, got, err, c.pinned)
		}
	}
}
