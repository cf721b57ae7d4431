package stdiomux

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
)

// The reasons why the remote program cannot open its socket.
var (
	ErrNoDaemon   = errors.New("the shoal daemon is not running")
	ErrPermission = errors.New("permission denied for the daemon's socket: add the user to its group (by default: sudo usermod -aG docker $USER)")
)

// Client opens connections through a program that runs Serve. It is safe for concurrent use.
type Client struct {
	conn         *http.ClientConn
	hasResponded atomic.Bool
}

// NewClient takes over the input and output of the program, without waiting for it.
func NewClient(ctx context.Context, program Stream) (*Client, error) {
	transport := &http.Transport{
		Protocols: protocols(), HTTP2: settings(), DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return Conn{program}, nil },
	}
	conn, err := transport.NewClientConn(ctx, "http", "shoal:80")
	if err != nil {
		return nil, errors.Join(err, program.Close())
	}
	return &Client{conn: conn}, nil
}

// HasResponded reports whether the program has shown that it runs Serve.
func (c *Client) HasResponded() bool { return c.hasResponded.Load() }

// Dial returns a connection at once, which saves a round trip. A failure shows when it is used.
func (c *Client) Dial() net.Conn {
	ctx, cancel := context.WithCancel(context.Background())
	body, requests := io.Pipe()
	s := &stream{requests: requests, cancel: cancel, opened: make(chan struct{})}
	go func() {
		defer close(s.opened)
		s.responses, s.err = c.open(ctx, body)
		if s.err != nil {
			body.Close()
		}
	}()
	return Conn{s}
}

func (c *Client) open(ctx context.Context, body io.Reader) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://shoal/", body)
	if err != nil {
		return nil, err
	}
	resp, err := c.conn.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	c.hasResponded.Store(true)
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusForbidden {
		return nil, ErrPermission
	}
	return nil, ErrNoDaemon
}

type stream struct {
	requests *io.PipeWriter
	cancel   func()
	// opened is closed once responses or err is set.
	opened    chan struct{}
	responses io.ReadCloser
	err       error
}

func (s *stream) Read(p []byte) (int, error) {
	<-s.opened
	if s.err != nil {
		return 0, s.err
	}
	return s.responses.Read(p)
}

func (s *stream) Write(p []byte) (int, error) {
	n, err := s.requests.Write(p)
	if err != nil {
		<-s.opened
		err = cmp.Or(s.err, err)
	}
	return n, err
}

func (s *stream) CloseWrite() error { return s.requests.Close() }

func (s *stream) Close() error {
	s.cancel()
	s.requests.CloseWithError(net.ErrClosed)
	<-s.opened
	if s.responses != nil {
		return s.responses.Close()
	}
	return nil
}
