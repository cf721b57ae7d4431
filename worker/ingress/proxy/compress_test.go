package proxy

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

func decoded(encoding string, body io.Reader) io.Reader {
	switch encoding {
	case encodingGzip:
		return must(gzip.NewReader(body))
	case encodingZstd:
		return must(zstd.NewReader(body, zstd.WithDecoderConcurrency(1)))
	}
	return body
}

func TestCompress(t *testing.T) {
	text := strings.Repeat("a line of text\n", 20_000)
	p := start(t, table(service("web", application(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"1"`)
		maps.Copy(w.Header(), r.URL.Query())
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
	}), "h,compress", "off")))
	for _, c := range []struct{ url, accepted, want string }{
		{"http://h/", "gzip, deflate, br, zstd", "zstd"},
		{"http://h/", "zstd;q=0.5, GZIP", "gzip"},
		{"http://h/?Content-Type=image/svg%2Bxml", "gzip", "gzip"},
		{"http://h/", "gzip;q=0, br", ""},
		{"http://off/", "gzip", ""},
		{"http://h/?Content-Type=image/png", "gzip", ""},
		{"http://h/?Content-Type=text/event-stream", "gzip", ""},
		{"http://h/?Cache-Control=public,no-transform", "gzip", ""},
	} {
		w := call(p, c.url, "Accept-Encoding:"+c.accepted)
		h := w.Header()
		equal(t, c.url+" with "+c.accepted, h.Get("Content-Encoding"), c.want)
		equal(t, "smaller", w.Body.Len() < len(text)/10, c.want != "")
		equal(t, "weak tag without a length", h.Get("Etag")+h.Get("Content-Length") == `W/"1"`, c.want != "")
		equal(t, "whole", string(must(io.ReadAll(decoded(c.want, w.Body)))) == text, true)
	}
	equal(t, "Vary", call(p, "http://h/").Header().Get("Vary"), "Accept-Encoding")
	equal(t, "encoded already", call(p, "http://h/?Content-Encoding=br", "Accept-Encoding:gzip").Header().Get("Content-Encoding"), "br")
	equal(t, "range", call(p, "http://h/", "Accept-Encoding:gzip", "Range:bytes=2-2001").Body.String(), text[2:2002])
	for tag, want := range map[string]string{`W/"1"`: `304 W/"1" Accept-Encoding`, `"1"`: `304 "1" `} {
		w := call(p, "http://h/", "Accept-Encoding:gzip", "If-None-Match:"+tag)
		equal(t, "cached", fmt.Sprint(w.Code, " ", w.Header().Get("Etag"), " ", w.Header().Get("Vary")), want)
	}
	equal(t, "encoders in use", p.compressor.inUse.Load(), 0)
	p.compressor.inUse.Store(maxEncoders)
	equal(t, "without a free encoder", call(p, "http://h/", "Accept-Encoding:gzip").Body.Len(), len(text))
}

func TestCompressDelaysNoStream(t *testing.T) {
	received := make(chan struct{})
	p := start(t, table(service("web", application(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		for i := range 3 {
			fmt.Fprintln(w, i)
			http.NewResponseController(w).Flush()
			select {
			case <-received:
			case <-r.Context().Done():
			}
		}
		panic(http.ErrAbortHandler)
	}), "h,compress")))
	client := clientOf(t, listen(p, false), false)
	client.Timeout = time.Minute
	for _, encoding := range []string{encodingGzip, encodingZstd} {
		req := must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://h/", nil))
		req.Header.Set("Accept-Encoding", encoding)
		res := must(client.Do(req))
		lines := bufio.NewReader(decoded(encoding, res.Body))
		for i := range 3 {
			equal(t, encoding, must(lines.ReadString('\n')), fmt.Sprintln(i))
			received <- struct{}{}
		}
		if _, err := io.ReadAll(res.Body); err == nil {
			t.Errorf("%s: a broken response looks complete", encoding)
		}
		res.Body.Close()
	}
}
