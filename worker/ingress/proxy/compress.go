package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

const (
	minCompressedBytes = 512
	// maxEncoders limits their memory, of about 1 MiB each. Further responses are sent as they are.
	maxEncoders = 128
	gzipLevel   = 5
	zstdWindow  = 128 << 10

	encodingGzip = "gzip"
	encodingZstd = "zstd"
)

type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// encoding is an encoder with its buffers.
type encoding struct {
	encoder
	in  buffer
	out bytes.Buffer
}

type compressor struct {
	gzip, zstd sync.Pool // of *encoding
	inUse      atomic.Int64
}

func (c *compressor) pool(name string) *sync.Pool {
	if name == encodingZstd {
		return &c.zstd
	}
	return &c.gzip
}

// get returns nil if too many are in use.
func (c *compressor) get(name string) *encoding {
	if !reserve(&c.inUse, 1, maxEncoders) {
		return nil
	}
	e, ok := c.pool(name).Get().(*encoding)
	if !ok {
		e = &encoding{encoder: newEncoder(name)}
	}
	e.out.Reset()
	e.Reset(&e.out)
	return e
}

// newEncoder ignores errors that only invalid options cause.
func newEncoder(name string) encoder {
	if name == encodingZstd {
		e, _ := zstd.NewWriter(nil, zstd.WithWindowSize(zstdWindow), zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true),
			zstd.WithEncoderLevel(zstd.SpeedFastest))
		return e
	}
	e, _ := gzip.NewWriterLevel(nil, gzipLevel)
	return e
}

func (x *exchange) compress(res *http.Response) {
	if !x.route.Compress || x.stream {
		return
	}
	h := res.Header
	// A cache updates its compressed copy from these headers.
	if weak := "W/" + h.Get("Etag"); res.StatusCode == http.StatusNotModified && slices.Contains(listHeader(x.in.Header, "If-None-Match"), weak) {
		h.Set("Etag", weak)
		varyByEncoding(h)
	}
	if !isCompressible(res) {
		return
	}
	varyByEncoding(h)
	name := acceptedEncoding(x.in.Header["Accept-Encoding"])
	if name == "" || x.in.Method == http.MethodHead || x.in.Header["Range"] != nil {
		return
	}
	e := x.proxy.compressor.get(name)
	if e == nil {
		return
	}
	x.compressed = &compressedBody{source: res.Body, encoding: e, name: name, mayBeStream: res.ContentLength < 0}
	res.Body = x.compressed
	// ContentLength stays, because ReverseProxy flushes every write of a response without one.
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges") // they would count other bytes
	h["Content-Encoding"] = []string{name}
	if tag := h.Get("Etag"); strings.HasPrefix(tag, `"`) {
		h.Set("Etag", "W/"+tag)
	}
}

func varyByEncoding(h http.Header) {
	if !slices.ContainsFunc(listHeader(h, "Vary"), func(name string) bool { return strings.EqualFold(name, "Accept-Encoding") }) {
		h.Add("Vary", "Accept-Encoding")
	}
}

func isCompressible(res *http.Response) bool {
	h := res.Header
	hasWholeBody := !slices.Contains([]int{http.StatusNoContent, http.StatusPartialContent, http.StatusNotModified}, res.StatusCode)
	isSmall := res.ContentLength >= 0 && res.ContentLength < minCompressedBytes
	isFixed := h["Content-Encoding"] != nil || h["Content-Range"] != nil || slices.Contains(listHeader(h, "Cache-Control"), "no-transform")
	return hasWholeBody && !isSmall && !isFixed && isText(h.Get("Content-Type"))
}

func isText(contentType string) bool {
	mediaType, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	mediaType = strings.TrimSpace(mediaType)
	switch mediaType {
	case "application/json", "application/javascript", "application/x-javascript", "application/xml", "application/x-ndjson",
		"application/wasm", "application/yaml", "font/otf", "font/ttf", "image/x-icon", "image/vnd.microsoft.icon":
		return true
	}
	hasTextSuffix := strings.HasSuffix(mediaType, "+json") || strings.HasSuffix(mediaType, "+xml")
	return strings.HasPrefix(mediaType, "text/") || hasTextSuffix && !strings.HasPrefix(mediaType, "application/grpc")
}

// acceptedEncoding returns the one with the highest weight, or "". At equal weights, zstd wins.
func acceptedEncoding(headers []string) (best string) {
	var bestWeight float64
	for item := range strings.SplitSeq(strings.ToLower(strings.Join(headers, ",")), ",") {
		name, parameter, _ := strings.Cut(item, ";")
		name = strings.TrimSpace(name)
		weight := 1.0
		if text, found := strings.CutPrefix(strings.TrimSpace(parameter), "q="); found {
			weight, _ = strconv.ParseFloat(text, 64) // 0 after an error
		}
		isBetter := weight > bestWeight || weight == bestWeight && name == encodingZstd
		if weight > 0 && isBetter && (name == encodingZstd || name == encodingGzip) {
			best = name
			bestWeight = weight
		}
	}
	return best
}

// compressedBody encodes a response as it is read.
type compressedBody struct {
	source      io.ReadCloser
	encoding    *encoding
	name        string
	mayBeStream bool  // so the client gets at once whatever the task has sent
	err         error // of source
}

func (b *compressedBody) Read(p []byte) (int, error) {
	e := b.encoding
	for e.out.Len() == 0 && b.err == nil {
		var n int
		n, b.err = b.source.Read(e.in[:])
		_, _ = e.Write(e.in[:n]) // a bytes.Buffer takes everything
		switch {
		case errors.Is(b.err, io.EOF):
			_ = e.Close()
		case b.mayBeStream && n > 0:
			_ = e.Flush()
		}
	}
	if e.out.Len() == 0 {
		return 0, b.err
	}
	return e.out.Read(p)
}

func (b *compressedBody) Close() error { return b.source.Close() }

// release returns the encoder of a body, which may be nil, once nothing reads it any more.
func (c *compressor) release(b *compressedBody) {
	if b != nil {
		c.pool(b.name).Put(b.encoding)
		c.inUse.Add(-1)
	}
}
