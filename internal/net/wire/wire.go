// Package wire gives the calls between nodes a version.
//
// Nodes of different versions of shoal are in one cluster while it is upgraded. A
// call says which version of the calls it is made by, and a node that does not know
// that one refuses it, rather than take it for something else.
package wire

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/internal/net/httperr"
)

// Header has the version of a call. A call without it is of version 1.
const Header = "X-Shoal-RPC"

// RefusedHeader marks a 403 that is about the calling node, not about a user for whom it calls.
const RefusedHeader = "X-Shoal-Node-Refused"

// ErrNotManager is what the clients of a manager get when other nodes refuse it.
var ErrNotManager = errors.New("other nodes no longer accept this node as a manager: retry on another manager")

// Version is that of the calls which this node makes, and the only one it answers.
const Version = "1"

// Transport has every request say its version.
type Transport struct {
	*http.Transport
	// Forwards is set by a manager, whose calls serve its clients. When another node refuses the
	// manager itself, which is being demoted or was removed, the response then has status 503
	// instead of 403: the client has not been refused, and another manager can serve it.
	Forwards bool
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context()) // which is the caller's
	r.Header.Set(Header, Version)
	response, err := t.Transport.RoundTrip(r)
	if err == nil && t.Forwards && Refused(response) {
		makeUnavailable(response)
	}
	return response, err
}

// Refused reports whether the calling node itself was refused, so that nothing was carried out.
func Refused(response *http.Response) bool { return response.Header.Get(RefusedHeader) != "" }

func makeUnavailable(response *http.Response) {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // only a detail of the message
	response.Body.Close()
	body := httperr.Body(fmt.Errorf("%w (%w)", ErrNotManager, httperr.Parse(response.StatusCode, text)))
	response.StatusCode, response.Status = http.StatusServiceUnavailable, "503 Service Unavailable"
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	response.Header.Del("Content-Length")
}

// Check refuses a call of another version.
func Check(r *http.Request) error {
	if v := r.Header.Get(Header); v != "" && v != Version {
		return fmt.Errorf("request uses protocol version %q, but this node supports version %s: run the same version of shoal on all nodes: %w", v, Version, errdefs.ErrNotImplemented)
	}
	return nil
}
