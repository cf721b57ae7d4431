package engine

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/containerd/errdefs"
)

func TestListsSurviveRemovals(t *testing.T) {
	var failures atomic.Int64
	respond := func(failure int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			if failures.Add(-1) >= 0 {
				http.Error(w, "snapshot not found", failure)
				return
			}
			fmt.Fprint(w, body)
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.51") })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	mux.Handle("/v1.51/images/json", respond(http.StatusNotFound, `[{"Id":"sha256:1"}]`))
	mux.Handle("/v1.51/system/df", respond(http.StatusInternalServerError, `{"Images":[{"Id":"sha256:1","Size":7}]}`))
	server := httptest.NewServer(mux)
	defer server.Close()
	e, err := New(Config{Host: strings.Replace(server.URL, "http", "tcp", 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()

	failures.Store(2)
	if images, err := e.Images(t.Context()); err != nil || len(images) != 1 {
		t.Errorf("Images: %v, %v", images, err)
	}
	failures.Store(2)
	if usage, err := e.DiskUsage(t.Context()); err != nil || usage.Images["sha256:1"] != 7 {
		t.Errorf("DiskUsage: %+v, %v", usage, err)
	}
	failures.Store(1000)
	if _, err := e.Images(t.Context()); !errdefs.IsNotFound(err) {
		t.Errorf("a lasting failure gave %v", err)
	}
}
