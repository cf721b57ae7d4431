// Package noderpc calls the internal RPCs of other nodes, and classifies their failures.
package noderpc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"

	"shoal/internal/apierr"
	"shoal/internal/net/httperr"

	"github.com/containerd/errdefs"
)

// maxErrorBytes bounds the body of an error response.
const maxErrorBytes = 16 << 10

// ErrNotManager is a worker's response to a call for managers, or to one that it does not know.
// Its text is part of the protocol.
var ErrNotManager = errors.New("this node is not a manager")

// Sender is the Do of an http.Client, or the RoundTrip of a transport.
type Sender func(*http.Request) (*http.Response, error)

// Request is one call. Host is an address or a node ID, as the Sender expects.
type Request struct {
	Method, Host, Path string
	Header             http.Header
	Body               any       // sent as JSON unless it is nil
	Stream             io.Reader // sent instead of Body unless it is nil
}

// Get returns a GET request. The path may have a query.
func Get(host, path string) Request { return Request{Method: http.MethodGet, Host: host, Path: path} }

// Post returns a POST request.
func Post(host, path string, body any) Request {
	return Request{Method: http.MethodPost, Host: host, Path: path, Body: body}
}

// Open returns the body of a successful response. Its error has the errdefs kind of the
// response's status, or is ErrUnavailable if the node is unreachable.
func Open(ctx context.Context, send Sender, r Request) (_ io.ReadCloser, err error) {
	var body []byte
	if r.Body != nil {
		if body, err = json.Marshal(r.Body); err != nil {
			return nil, err
		}
	}
	content := r.Stream
	if content == nil {
		content = bytes.NewReader(body)
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, "https://"+r.Host+r.Path, content)
	if err != nil {
		return nil, unreachableError{err}
	}
	maps.Copy(request.Header, r.Header)
	request.Header.Set("Content-Type", "application/json")
	response, err := send(request)
	if err != nil {
		return nil, unreachableError{err}
	}
	if response.StatusCode < http.StatusMultipleChoices {
		return response.Body, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes)) // the status suffices
	return nil, httperr.Parse(response.StatusCode, text)
}

// Call is Open for a JSON response of at most maxBytes.
func Call[T any](ctx context.Context, send Sender, r Request, maxBytes int64) (result T, _ error) {
	body, err := Open(ctx, send, r)
	if err != nil {
		return result, err
	}
	defer body.Close()
	if err := json.NewDecoder(io.LimitReader(body, maxBytes)).Decode(&result); err != nil {
		return result, fmt.Errorf("%w: %w", apierr.Unavailable("cannot read the node's response"), err)
	}
	return result, nil
}

// Send is Open for a call without a result.
func Send(ctx context.Context, send Sender, r Request) error {
	body, err := Open(ctx, send, r)
	if err == nil {
		body.Close()
	}
	return err
}

type unreachableError struct{ error }

func (e unreachableError) Unwrap() []error { return []error{errdefs.ErrUnavailable, e.error} }

// IsUnreachable reports whether a call got no response. The node may still have carried it out.
func IsUnreachable(err error) bool { return errors.As(err, new(unreachableError)) }

// IsUnsupported reports whether a node is too old for a call that every node serves. It takes
// that for a call to managers, so a manager responds with 404 and a worker with ErrNotManager.
func IsUnsupported(err error) bool {
	return err != nil && (errdefs.IsNotFound(err) || err.Error() == ErrNotManager.Error())
}
