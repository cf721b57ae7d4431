package engine

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"
)

func archiveWithBlobs(t *testing.T, blobs []string) *bytes.Buffer {
	t.Helper()
	files := []tar.Header{{Name: "manifest.json", Uname: "[]"}}
	for i, blob := range blobs {
		files = append(files, tar.Header{Name: fmt.Sprint("blobs/sha256/", i), Uname: blob})
	}
	return archiveOf(t, files...)
}

// loadingEngine gives every loaded image this ID, and records the last tag.
func loadingEngine(t *testing.T, id string, saved io.Reader, tag *atomic.Value) *Engine {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.51") })
	mux.HandleFunc("/v1.51/images/load", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, `{"stream":"Loaded image ID: %s\n"}`, id)
	})
	mux.HandleFunc("/v1.51/images/get", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.Copy(w, saved) })
	mux.HandleFunc("/v1.51/images/"+id+"/json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	mux.HandleFunc("/v1.51/images/"+id+"/tag", func(_ http.ResponseWriter, r *http.Request) {
		tag.Store(r.URL.Query().Get("repo") + ":" + r.URL.Query().Get("tag"))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	e, err := New(Config{Host: strings.Replace(server.URL, "http", "tcp", 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close() })
	return e
}

func TestLoadAsAcrossImageStores(t *testing.T) {
	id := func(blob string) string { return digest.FromString(blob).String() }
	const config = `{"os":"linux"}`
	image := `{"config":{"digest":"` + id(config) + `"}}`
	other := `{"config":{"digest":"` + id("other") + `"}}`
	index := `{"manifests":[{"digest":"` + id(other) + `"},{"digest":"` + id(image) + `"}]}`
	for name, c := range map[string]struct {
		wanted, loaded  string
		sent, saved     []string
		alias, rejected bool
	}{
		"same store":                 {wanted: config, loaded: config},
		"classic to containerd":      {wanted: config, loaded: image, sent: []string{image}, alias: true},
		"Engine 20.10 to containerd": {wanted: config, loaded: image, saved: []string{image}, alias: true},
		"containerd to classic":      {wanted: image, loaded: config, sent: []string{image}, alias: true},
		"index to classic":           {wanted: index, loaded: config, sent: []string{index, image}, alias: true},
		"wrong manifest":             {wanted: config, loaded: other, sent: []string{image, other}, rejected: true},
		"wrong config":               {wanted: image, loaded: "other", sent: []string{image, other}, rejected: true},
		"index with another image":   {wanted: config, loaded: index, sent: []string{index, image, other}, rejected: true},
	} {
		var tag atomic.Value
		err := loadingEngine(t, id(c.loaded), archiveWithBlobs(t, c.saved), &tag).LoadAs(t.Context(), id(c.wanted), archiveWithBlobs(t, c.sent))
		if (err != nil) != c.rejected || errdefs.IsInvalidArgument(err) != c.rejected || (tag.Load() == Alias(id(c.wanted))) != c.alias {
			t.Errorf("%s: error %v, tag %v", name, err, tag.Load())
		}
	}
}
