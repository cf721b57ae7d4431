package pages

import (
	"context"

	"shoal/api/access"
	"shoal/api/client"
)

// Session is a logged-in user.
type Session struct {
	// Client calls the cluster with the user's own rights.
	Client *client.Client
	// Identity only selects the controls that a page shows. The managers enforce it.
	Identity access.Identity
	// CSRF is the token that forms and the terminal send back.
	CSRF string
}

type sessionKey struct{}

// WithSession returns a context for the requests of a logged-in user.
func WithSession(ctx context.Context, s Session) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

func sessionOf(ctx context.Context) (Session, bool) {
	s, ok := ctx.Value(sessionKey{}).(Session)
	return s, ok
}
