package source

import (
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"
)

// memoryRegistry serves the uploads and downloads of one repository.
func memoryRegistry() http.Handler {
	var stored sync.Map // by tag and by digest
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodPost:
			w.Header().Set("Location", "/upload")
			w.WriteHeader(http.StatusAccepted)
		case http.MethodPut:
			data, _ := io.ReadAll(r.Body)
			stored.Store(path.Base(r.URL.Path), data)
			stored.Store(digest.FromBytes(data).String(), data)
			w.WriteHeader(http.StatusCreated)
		default:
			found, ok := stored.Load(path.Base(r.URL.Path))
			if !ok {
				http.NotFound(w, r)
				return
			}
			data, _ := found.([]byte)
			w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
			w.Header().Set("Content-Length", strconv.Itoa(len(data)))
			w.Header().Set("Docker-Content-Digest", digest.FromBytes(data).String())
			_, _ = w.Write(data)
		}
	})
}

func TestPullVersionWithBuildMetadata(t *testing.T) {
	setup(t)
	const version = "1.10.0+b1"
	publish(t, "db", nil, version)
	remote := strings.Replace(serve(t, memoryRegistry()), "http", "oci", 1)
	pushed, err := Push(t.Context(), "public/db-"+version+".tgz", remote, Options{PlainHTTP: true})
	ok(t, err)
	for _, suffix := range []string{":1.10.0+b1", ":1.10.0_b1", ":1.10.0+b1@" + pushed.Digest, "@" + pushed.Digest} {
		for _, flag := range []string{"", version} {
			if got, err := locatedVersion(t, remote+"/db"+suffix, Options{PlainHTTP: true, Version: flag}); got != version {
				t.Errorf("db%s with version %q: got %q, %v", suffix, flag, got, err)
			}
		}
	}
	refused(t, locateError(t, remote+"/db:"+version, Options{PlainHTTP: true, Version: "2.0.0"}), "does not match version 2.0.0")
}
