package pages

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"
)

//go:embed static
var staticFiles embed.FS

// Static serves the style sheets, scripts and icons under /static/. It needs no session.
func (p *Pages) Static() http.Handler {
	var compressed sync.Map // by file name
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, "/")
		data, err := staticFiles.ReadFile(name)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			cached, ok := compressed.Load(name)
			if !ok {
				cached, _ = compressed.LoadOrStore(name, compress(data))
			}
			data, _ = cached.([]byte)
			w.Header().Set("Content-Encoding", "gzip")
		}
		// Embedded files have no modification time, so browsers revalidate them by content.
		w.Header().Set("ETag", `"`+digest(data)+`"`)
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("Content-Type", contentType(name))
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(data))
	})
}

func compress(data []byte) []byte {
	var buf bytes.Buffer
	w := gzip.NewWriter(&buf)
	_, _ = w.Write(data) // writing to a buffer cannot fail
	_ = w.Close()
	return buf.Bytes()
}

// contentType does not use package mime, which reads the registry on Windows and may
// then report scripts as plain text.
func contentType(name string) string {
	switch path.Ext(name) {
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	}
	return "text/plain; charset=utf-8"
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:12])
}
