package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api/ingress"
)

const (
	maxMemoryPerRequest = 1 << 20
	maxSpoolMemory      = 64 << 20
	maxStackDisk        = 2 * ingress.MaxBufferBytes
	// maxSpoolDisk leaves room for the largest request of another stack. Memory needs no share, because the disk takes over.
	maxSpoolDisk = maxStackDisk + ingress.MaxBufferBytes
	// uploadIdleTime keeps a client that has stopped sending from holding its share of those limits.
	uploadIdleTime = time.Minute
)

var errSpoolFull = errors.New("no room to buffer the request")

// spool holds the bodies of buffered requests.
type spool struct {
	tempFile func() (*os.File, error) // may be nil
	memory   atomic.Int64             // bytes in use

	mu          sync.Mutex
	disk        int64
	diskByOwner map[string]int64
}

// addDisk reports whether there was room for n more bytes of a route's owner. A negative n releases bytes.
func (s *spool) addDisk(owner string, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disk+n > maxSpoolDisk || s.diskByOwner[owner]+n > maxStackDisk {
		return false
	}
	s.disk += n
	s.diskByOwner[owner] += n
	if s.diskByOwner[owner] == 0 {
		delete(s.diskByOwner, owner)
	}
	return true
}

func reserve(used *atomic.Int64, n, limit int64) bool {
	if used.Add(n) > limit {
		used.Add(-n)
		return false
	}
	return true
}

// spooledBody has its start in memory, and the rest in a file.
type spooledBody struct {
	spool    *spool
	owner    string
	start    []byte
	file     *os.File
	fileSize int64
}

func (b *spooledBody) Write(p []byte) (int, error) {
	n := int64(len(p))
	if b.file == nil && len(b.start)+len(p) <= maxMemoryPerRequest && reserve(&b.spool.memory, n, maxSpoolMemory) {
		b.start = append(b.start, p...)
		return len(p), nil
	}
	if b.file == nil && b.spool.tempFile != nil {
		b.file, _ = b.spool.tempFile() // nil after an error
	}
	if b.file == nil || !b.spool.addDisk(b.owner, n) {
		return 0, errSpoolFull
	}
	b.fileSize += n
	if _, err := b.file.Write(p); err != nil {
		return 0, errors.Join(errSpoolFull, err)
	}
	return len(p), nil
}

func (b *spooledBody) reader() io.Reader {
	if b.file == nil {
		return bytes.NewReader(b.start)
	}
	return io.MultiReader(bytes.NewReader(b.start), io.NewSectionReader(b.file, 0, b.fileSize))
}

func (b *spooledBody) release() {
	b.spool.memory.Add(-int64(len(b.start)))
	if b.file != nil {
		b.spool.addDisk(b.owner, -b.fileSize)
		b.file.Close()
	}
}

// hasFiniteBody is false for a gRPC stream, whose client may wait for a response before it sends more.
func (x *exchange) hasFiniteBody() bool {
	return x.in.ContentLength != 0 && !strings.HasPrefix(x.in.Header.Get("Content-Type"), "application/grpc")
}

// forwardBuffered lets no slow client occupy a worker of the task.
func (x *exchange) forwardBuffered() {
	x.index = nil
	limit := cmp.Or(x.route.MaxBody, ingress.MaxBufferBytes)
	if x.in.ContentLength > limit {
		x.refuse(http.StatusRequestEntityTooLarge)
		return
	}
	body := &spooledBody{spool: &x.proxy.spool, owner: x.route.owner}
	defer body.release()
	control := http.NewResponseController(x.w)
	chunk := x.proxy.buffers.Get()
	size, err := io.CopyBuffer(body, idleLimited{http.MaxBytesReader(x.w, x.in.Body, limit), control}, chunk)
	x.proxy.buffers.Put(chunk)
	if err != nil {
		x.refuseUpload(err)
		return
	}
	_ = control.SetReadDeadline(time.Time{})
	in := *x.in
	in.Header = x.in.Header.Clone()
	in.Header.Del("Expect")
	in.Body = io.NopCloser(body.reader())
	in.ContentLength = size
	in.TransferEncoding = nil
	x.in = &in
	x.startedAt = time.Now() // the wait for a task begins now
	x.forward()
}

func (x *exchange) refuseUpload(err error) {
	switch {
	case errors.Is(err, errSpoolFull):
		x.w.Header().Set("Retry-After", "10")
		x.refuse(http.StatusServiceUnavailable)
		x.route.outcomes.add(true)
	case errors.As(err, new(*http.MaxBytesError)):
		x.refuse(http.StatusRequestEntityTooLarge)
	case errors.Is(err, os.ErrDeadlineExceeded):
		x.refuse(http.StatusRequestTimeout)
	default:
		x.refuse(http.StatusBadRequest)
	}
}

type idleLimited struct {
	body    io.Reader
	control *http.ResponseController
}

func (r idleLimited) Read(p []byte) (int, error) {
	_ = r.control.SetReadDeadline(time.Now().Add(uploadIdleTime)) // both protocols support it
	return r.body.Read(p)
}
