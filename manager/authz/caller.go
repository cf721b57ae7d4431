package authz

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/route"
	"shoal/internal/net/pki"
)

// Header carries the original caller in requests that a manager passes on. The
// first value is the text for the audit log, and the second the Caller as JSON.
const Header = "X-Shoal-Who"

// Caller is the identity behind a request. The zero value has no access.
type Caller struct {
	Role route.Role
	Name string // the node ID, the name in a client certificate, or the UID on the socket
	// Description replaces role and name in the audit log.
	Description string `json:"-"`
	// Credential is the ID of a stored credential, and Rights are nil unless it is restricted.
	Credential string         `json:",omitempty"`
	Rights     *access.Rights `json:",omitempty"`
}

// String returns the text for the audit log.
func (c Caller) String() string {
	return cmp.Or(c.Description, strings.TrimSpace(string(c.Role)+" "+c.Name), "unknown")
}

type callerKey struct{}

// WithCaller returns a context whose requests are authorized as c.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller of a request's context, or the zero value.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

// Authenticate sets the caller of every request. Each listener wraps its handler in it.
func Authenticate(identify func(*http.Request) Caller, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(WithCaller(r.Context(), identify(r))))
	})
}

// ByCertificate identifies a caller by the certificate that the TLS handshake verified.
func ByCertificate(r *http.Request) Caller {
	if r.TLS == nil {
		return Caller{}
	}
	peer, err := pki.PeerIdentity(*r.TLS)
	if err != nil {
		return Caller{}
	}
	return Caller{Role: route.Role(peer.Role), Name: peer.NodeID}
}

// SetHeader names c as the original caller, replacing whatever the client sent.
func (c Caller) SetHeader(h http.Header) {
	encoded, _ := json.Marshal(c) // strings always encode
	h[Header] = []string{c.String(), string(encoded)}
}

// original returns the caller on whose behalf peer sent a request.
func original(peer Caller, h http.Header) (Caller, error) {
	values := h[Header]
	switch {
	case peer.Role != route.Manager || len(values) == 0:
		return peer, nil
	case len(values) == 1:
		return Caller{}, fmt.Errorf("the %s header has no caller: %w", Header, errdefs.ErrUnauthenticated)
	}
	c := Caller{Description: values[0]}
	dec := json.NewDecoder(strings.NewReader(values[1]))
	dec.DisallowUnknownFields() // an unknown field may be a restriction
	if err := dec.Decode(&c); err != nil {
		return Caller{}, fmt.Errorf("invalid %s header: %w: %w", Header, err, errdefs.ErrUnauthenticated)
	}
	return c, nil
}
