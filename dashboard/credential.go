package dashboard

import (
	"context"
	"crypto/rand"
	"net"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
)

const userAgent = "shoal-dashboard"

// Login is a way to log in. Its methods return an Unauthorized error for a secret that
// is wrong or no longer valid.
type Login interface {
	// connect returns the client for a secret, and a function that releases it.
	connect(secret string) (api *client.Client, release func(), err error)
	// identify returns the user of a client.
	identify(ctx context.Context, api *client.Client) (access.Identity, error)
}

// TokenLogin lets users log in with a token from `shoal token create`.
type TokenLogin struct {
	// Dial connects to an API that identifies callers by their token alone.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

func (t TokenLogin) connect(token string) (*client.Client, func(), error) {
	if token == "" {
		return nil, nil, errdefs.ErrUnauthenticated
	}
	api, err := client.New(client.Config{Dial: t.Dial, Token: token, UserAgent: userAgent})
	if err != nil { // the token is malformed
		return nil, nil, errdefs.ErrUnauthenticated
	}
	return api, func() { _ = api.Close() }, nil // closing idle connections cannot fail
}

func (TokenLogin) identify(ctx context.Context, api *client.Client) (access.Identity, error) {
	return api.Whoami(ctx)
}

// LinkLogin lets whoever has a secret link use one client.
type LinkLogin struct {
	api    *client.Client
	secret string
}

// NewLinkLogin returns a login with a new secret. The caller closes api.
func NewLinkLogin(api *client.Client) *LinkLogin { return &LinkLogin{api: api, secret: rand.Text()} }

// Link returns the URL that logs in to a server at addr.
func (l *LinkLogin) Link(addr net.Addr) string {
	return "http://" + addr.String() + "/login?token=" + l.secret
}

func (l *LinkLogin) connect(secret string) (*client.Client, func(), error) {
	if !sameSecret(secret, l.secret) {
		return nil, nil, errdefs.ErrUnauthenticated
	}
	return l.api, func() {}, nil
}

// identify never fails: the link is the credential, and pages report a cluster's errors.
// The identity only selects the actions that pages offer.
func (*LinkLogin) identify(ctx context.Context, api *client.Client) (access.Identity, error) {
	identity, err := api.Whoami(ctx)
	switch {
	case errdefs.IsNotFound(err): // a release without roles
		return access.Identity{Name: "admin", Role: access.Admin}, nil
	case err != nil:
		return access.Identity{Name: "unknown", Role: access.Viewer}, nil //nolint:nilerr // see above
	}
	return identity, nil
}
