package source

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestListOfCharts(t *testing.T) {
	const index = `{apiVersion: v1, entries: {web: [{name: web, version: 1.9.0}, {name: web, version: 1.10.0}, {name: web, version: 2.0.0-rc.1}]}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(index)) }))
	defer server.Close()
	o := Options{RepositoryConfig: filepath.Join(t.TempDir(), "repositories.yaml"), RepositoryCache: t.TempDir()}
	charts, err := List(t.Context(), server.URL, o)
	if err != nil || !slices.Equal(charts[0].Arguments(), []string{"web", "--repo", server.URL, "--version", "1.10.0"}) {
		t.Errorf("a repository has %+v, %v", charts, err)
	}
	charts, err = List(t.Context(), "../../../../examples/charts", o)
	if err != nil || charts[0].Name != "postgres" || !filepath.IsAbs(charts[0].Ref) { // the library "common" would come first
		t.Errorf("the project's charts are %+v, %v", charts, err)
	}
	for location, want := range map[string]string{
		t.TempDir(): "no chart", "./missing": "not a directory", "oci://localhost/charts": "cannot list", "https://me:hunter2@localhost": "credentials",
	} {
		if _, err := List(t.Context(), location, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", location, err)
		}
	}
}
