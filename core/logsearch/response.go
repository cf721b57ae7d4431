package logsearch

import (
	"net"
	"net/http"
	"sync"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/docker/dockerlog"
)

const (
	batchSize = 32 << 10
	// batchDelay is how long a line waits for others, below what a user notices.
	batchDelay = 10 * time.Millisecond
	// keepAlive tells a search without matches from a node that is stuck.
	keepAlive = dockerlog.IdleTime / 5
)

// Response writes a response in the format of package tasklog. It is safe for concurrent use.
// Its methods fail once the client has gone.
type Response struct {
	w     http.ResponseWriter
	timer *time.Timer

	mu      sync.Mutex
	encoder tasklog.Encoder
	batch   []byte
	err     error
}

// NewResponse sends the header. The handler must call Close before it returns.
func NewResponse(w http.ResponseWriter) *Response {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(http.StatusOK)
	r := &Response{w: w}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = http.NewResponseController(w).Flush()
	r.timer = time.AfterFunc(keepAlive, r.onTimer)
	return r
}

// Line writes a line.
func (r *Response) Line(line tasklog.Line) error {
	return r.write(func(batch []byte) []byte { return r.encoder.AppendLine(batch, line) })
}

// Gap writes a gap.
func (r *Response) Gap(gap tasklog.Gap) error {
	return r.write(func(batch []byte) []byte { return tasklog.AppendRecord(batch, tasklog.Record{Gap: &gap}) })
}

// End marks the response as complete.
func (r *Response) End(end tasklog.End) error {
	return r.write(func(batch []byte) []byte { return tasklog.AppendRecord(batch, tasklog.Record{End: &end}) })
}

// Close sends what is left.
func (r *Response) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.send()
	r.err = net.ErrClosed // stops a timer that has already fired
	r.timer.Stop()
}

func (r *Response) write(add func(batch []byte) []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return r.err
	}
	if len(r.batch) == 0 {
		r.timer.Reset(batchDelay)
	}
	r.batch = add(r.batch)
	if len(r.batch) >= batchSize {
		r.send()
	}
	return r.err
}

func (r *Response) onTimer() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.batch) == 0 {
		r.batch = append(r.batch, '\n')
	}
	r.send()
}

func (r *Response) send() {
	if r.err != nil {
		return
	}
	if _, r.err = r.w.Write(r.batch); r.err == nil {
		r.err = http.NewResponseController(r.w).Flush()
	}
	r.batch = r.batch[:0]
	r.timer.Reset(keepAlive)
}
