// Package wire gives the calls between nodes a version.
//
// Nodes of different versions of shoal are in one cluster while it is upgraded. A
// call says which version of the calls it is made by, and a node that does not know
// that one refuses it, rather than take it for something else.
package wire

import (
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"
)

// Header has the version of a call. A call without it is of version 1.
const Header = "X-Shoal-RPC"

// Version is that of the calls which this node makes, and the only one it answers.
const Version = "1"

// Transport has every request say its version.
type Transport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context()) // which is the caller's
	r.Header.Set(Header, Version)
	return t.Transport.RoundTrip(r)
}

// Check refuses a call of another version.
func Check(r *http.Request) error {
	if v := r.Header.Get(Header); v != "" && v != Version {
		return fmt.Errorf("request uses protocol version %q, but this node supports version %s: run the same version of shoal on all nodes: %w", v, Version, errdefs.ErrNotImplemented)
	}
	return nil
}
