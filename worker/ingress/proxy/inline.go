package proxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// errStaleConn means that the task has given up a connection that was used before, so the request needs another one.
var errStaleConn = errors.New("the task has closed an idle connection")

// inlineConn is an HTTP/1.1 connection to a task that has no goroutine of its own. It has one user at a time.
type inlineConn struct {
	pool     *connPool
	conn     net.Conn
	raw      syscall.RawConn
	limited  io.LimitedReader // between conn and reader, for the size of a header
	reader   *bufio.Reader
	writer   *bufio.Writer
	expiry   *time.Timer // runs while it is idle
	isReused bool
}

func dialInline(ctx context.Context, pool *connPool) (*inlineConn, error) {
	conn, err := pool.transport.DialContext(ctx, "tcp", pool.address)
	if err != nil {
		return nil, err
	}
	tcp := conn.(*backendConn).Conn.(*net.TCPConn) // its Write does not delay errors
	raw, err := tcp.SyscallConn()
	if err != nil {
		conn.Close()
		return nil, dialError{err}
	}
	c := &inlineConn{pool: pool, conn: conn, raw: raw, limited: io.LimitedReader{R: tcp}, writer: bufio.NewWriter(tcp)}
	c.reader = bufio.NewReader(&c.limited)
	c.expiry = time.AfterFunc(math.MaxInt64, func() { pool.expire(c) })
	c.expiry.Stop()
	return c, nil
}

func (c *inlineConn) close() { c.conn.Close() }

// roundTrip sends a request without a body. It closes or releases the connection after an error, or with the response's body.
func (c *inlineConn) roundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	stopWatching := context.AfterFunc(ctx, c.close)
	res, err := c.requestHeader(req)
	if err != nil {
		stopWatching()
		c.close()
		return nil, orCancellation(ctx, err)
	}
	body := &inlineBody{source: res.Body, conn: c, ctx: ctx, stopWatching: stopWatching, isLast: res.Close}
	if res.Body == http.NoBody {
		body.end(io.EOF)
		return res, nil
	}
	res.Body = body
	return res, nil
}

// orCancellation prefers the reason for which the connection was closed to the error that this has caused.
func orCancellation(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// requestHeader returns the response with an unread body.
func (c *inlineConn) requestHeader(req *http.Request) (*http.Response, error) {
	if timeout := c.pool.transport.ResponseHeaderTimeout; timeout > 0 {
		_ = c.conn.SetDeadline(time.Now().Add(timeout)) // on a closed connection, the next call fails too
		defer c.conn.SetDeadline(time.Time{})           //nolint:errcheck // as above
	}
	c.limited.N = maxResponseHeaderBytes
	if err := c.send(req); err != nil {
		return nil, err
	}
	if _, err := c.reader.Peek(1); err != nil {
		return nil, c.explainSilence(err)
	}
	return c.readHeader(req)
}

// send writes the request, and waits until there is something to read. Bytes that have arrived on an idle connection are
// no response to this request, and must not reach its client. Looking for them replaces the read that would find nothing yet.
func (c *inlineConn) send(req *http.Request) error {
	var isStarted bool
	var sendErr error
	waitErr := c.raw.Read(func(fd uintptr) (isDone bool) {
		if isStarted {
			return true
		}
		isStarted = true
		hasInput := isReadable(fd)
		if hasInput && c.isReused {
			sendErr = errStaleConn
			return true
		}
		sendErr = c.write(req)
		return hasInput || sendErr != nil
	})
	if waitErr != nil {
		return c.explainSilence(waitErr)
	}
	return sendErr
}

// isReadable is also true for a socket that was closed or reset.
func isReadable(fd uintptr) bool {
	var next [1]byte
	_, _, err := unix.Recvfrom(int(fd), next[:], unix.MSG_PEEK)
	return !errors.Is(err, unix.EAGAIN)
}

// write returns only errors of the request. A task that refuses a large header responds and closes, and other
// failures of the connection also show when it is read.
func (c *inlineConn) write(req *http.Request) error {
	err := req.Write(c.writer)
	if flushErr := c.writer.Flush(); flushErr != nil {
		return nil
	}
	return err
}

// explainSilence returns the error for a connection that has failed before the first byte of a response.
func (c *inlineConn) explainSilence(err error) error {
	if c.isReused && !isTimeout(err) {
		return errStaleConn
	}
	return fmt.Errorf("wait for the response: %w", err)
}

// readHeader passes informational responses to the request's trace, as http.Transport does.
func (c *inlineConn) readHeader(req *http.Request) (*http.Response, error) {
	trace := httptrace.ContextClientTrace(req.Context())
	for {
		res, err := http.ReadResponse(c.reader, req)
		switch {
		case err != nil:
			return nil, err
		case res.StatusCode >= http.StatusOK:
			c.limited.N = math.MaxInt64
			return res, nil
		case res.StatusCode < http.StatusContinue, res.StatusCode == http.StatusSwitchingProtocols:
			return nil, fmt.Errorf("unexpected status %d", res.StatusCode)
		case trace != nil && trace.Got1xxResponse != nil:
			if err := trace.Got1xxResponse(res.StatusCode, textproto.MIMEHeader(res.Header)); err != nil {
				return nil, err
			}
			c.limited.N = maxResponseHeaderBytes
		}
	}
}

// inlineBody holds its connection until it has been read or closed. It is not safe for concurrent use.
type inlineBody struct {
	source       io.Reader // is never closed, which would read it to its end
	conn         *inlineConn
	ctx          context.Context // of the request
	stopWatching func() bool     // false: ctx has ended, and closes the connection
	isLast       bool            // on its connection
	err          error           // with which it has ended
}

func (b *inlineBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.source.Read(p)
	if err != nil {
		b.end(err)
	}
	return n, b.err
}

func (b *inlineBody) Close() error {
	if b.err == nil {
		b.end(http.ErrBodyReadAfterClose)
	}
	return nil
}

func (b *inlineBody) end(err error) {
	isOpen := b.stopWatching()
	isComplete := errors.Is(err, io.EOF)
	hasExcess := b.conn.reader.Buffered() > 0
	isReusable := isOpen && isComplete && !hasExcess && !b.isLast
	if isReusable {
		b.conn.pool.release(b.conn)
	} else {
		b.conn.close()
	}
	b.err = err
	if !isComplete {
		b.err = orCancellation(b.ctx, err)
	}
}
