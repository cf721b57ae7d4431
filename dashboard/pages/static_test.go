package pages

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestAssetsAreCompressed(t *testing.T) {
	static, total := new(Pages).Static(), 0
	err := fs.WalkDir(staticFiles, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/"+name, nil)
		r.Header.Set("Accept-Encoding", "gzip, br")
		static.ServeHTTP(w, r)
		total += w.Body.Len()
		unzipped, err := gzip.NewReader(w.Body)
		if err != nil {
			return err
		}
		got, err := io.ReadAll(unzipped)
		if want, _ := staticFiles.ReadFile(name); !bytes.Equal(got, want) {
			t.Errorf("%s differs after decompression", name)
		}
		return err
	})
	t.Logf("all assets: %d bytes", total)
	if err != nil || total > 200_000 {
		t.Errorf("all assets take %d bytes, which leaves too little of 300 kB for a page: %v", total, err)
	}
}

func TestLigaturesAreOff(t *testing.T) {
	w := httptest.NewRecorder()
	new(Pages).Static().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/static/base.css", nil))
	response{t, "base.css", w}.expect(http.StatusOK, "* { font-variant-ligatures: none !important; }")
}
