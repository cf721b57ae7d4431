// Package authn identifies callers by their tokens and user certificates, and ends their
// requests when those are revoked or expire.
package authn

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/raftstore/state"
)

const (
	// WhoamiPath is the route of Whoami.
	WhoamiPath = "/shoal/v1/whoami"
	// replicationWait is how long a follower waits to learn of a credential that it does not know.
	replicationWait = 500 * time.Millisecond
	// isolationLimit is how long streams continue on a manager without a leader, which
	// would not learn of a revocation.
	isolationLimit = 30 * time.Second
)

var errNotManager = apierr.Unavailable("This node is not a swarm manager, or not ready yet. Only managers accept tokens and client certificates.")

// Authenticator verifies credentials against the state of this node's manager.
type Authenticator struct {
	// Manager returns nil while the node is not a manager.
	Manager func() *manager.Manager
	// Cluster serves a request on the leader, or responds why this node cannot.
	Cluster http.HandlerFunc
}

// Wrap replaces the caller of a request that presents a token or a user
// certificate, and cancels the request when that is revoked or expires.
func (a Authenticator) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		find, err := presented(r)
		isUnlisted := r.TLS != nil && authz.CallerOf(r.Context()).Role == route.Client
		switch mgr := a.Manager(); {
		case find == nil && isUnlisted:
			a.serveUnlisted(next, w, r)
		case find == nil:
			next.ServeHTTP(w, r)
		case err != nil:
			httperr.Write(w, err)
		case mgr == nil:
			httperr.Write(w, errNotManager)
		default:
			a.serveHolder(mgr, find, next, w, r)
		}
	})
}

// presented returns the lookup for the stored credential of a request, or nil if it
// has none. Bearer tokens of other systems, which a proxy may pass on, are ignored.
func presented(r *http.Request) (func(*state.View) *state.Credential, error) {
	caller := authz.CallerOf(r.Context())
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if text = strings.TrimSpace(text); strings.EqualFold(scheme, "Bearer") && (strings.HasPrefix(text, "SHM") || caller.Role == "") {
		token, err := pki.ParseUserToken(text)
		return func(v *state.View) *state.Credential { return v.CredentialByHash(token.Hash()) }, err
	}
	if caller.Role == route.Role(pki.RoleUser) {
		return func(v *state.View) *state.Credential { return v.Credential(caller.Name) }, nil
	}
	return nil, nil
}

func (a Authenticator) serveHolder(mgr *manager.Manager, find func(*state.View) *state.Credential, next http.Handler, w http.ResponseWriter, r *http.Request) {
	caller, err := identify(r.Context(), mgr, find)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	if !listener.Identified(w, r, caller.String()) {
		httperr.WriteStatus(w, http.StatusTooManyRequests, fmt.Errorf("%s has too many open connections: close some", caller))
		return
	}
	ctx, cancel := context.WithCancel(authz.WithCaller(r.Context(), caller))
	revoked := make(chan error, 1)
	// Unlike ctx, it does not end when the client of a hijacked connection stops sending.
	valid, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(revoked)
		if reason := a.awaitRevocation(valid, mgr, caller); reason != nil && !removesItself(r) {
			disconnect() // first, so that the handler's response to the cancellation is dropped
			cancel()
			revoked <- reason
		}
	}()
	response := &revocable{ResponseWriter: w, valid: valid}
	defer func() {
		cancel()
		disconnect()
		if reason := <-revoked; reason != nil {
			response.fail(r, reason)
		}
	}()
	inner := r.Clone(ctx)
	inner.Header.Del("Authorization") // neither engines nor other nodes get the token
	next.ServeHTTP(response, inner)
}

// removesItself reports whether a request may be the revocation of its own credential.
func removesItself(r *http.Request) bool {
	isBelow := func(path string) bool { return strings.Contains(r.URL.Path, path) }
	isRemoval := r.Method == http.MethodDelete && (isBelow("/shoal/v1/tokens") || isBelow(access.LoginPath))
	changesProvider := r.Method != http.MethodGet && strings.HasPrefix(r.URL.Path, access.ProvidersPath)
	return isRemoval || changesProvider
}

type sourceSocketKey struct{}

// OnSourceSocket marks the requests on the socket that only the tasks of Git sources have.
func OnSourceSocket(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), sourceSocketKey{}, true)))
	})
}

// checkSourceToken refuses the token of a Git source outside its task, because whoever can push is able to read it.
func checkSourceToken(ctx context.Context, v *state.View, c *state.Credential) error {
	if v.GitSourceOf(c) != nil && ctx.Value(sourceSocketKey{}) == nil {
		return errdefs.ErrUnauthenticated.WithMessage("the token of a Git source works only in its task: ask an admin for a token of your own")
	}
	return nil
}

func identify(ctx context.Context, mgr *manager.Manager, find func(*state.View) *state.Credential) (authz.Caller, error) {
	if find(mgr.View()) == nil {
		mgr.AwaitState(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, replicationWait)
	defer cancel()
	for {
		changed, v := mgr.Changed(), mgr.View()
		if c := find(v); c != nil {
			if err := checkSourceToken(ctx, v, c); err != nil {
				return authz.Caller{}, err
			}
			caller := authz.Holder(c)
			return caller, caller.CheckCredential(v, time.Now())
		}
		if backoff.Until(ctx, changed, time.Time{}) != nil {
			if err := mgr.Ready(); err != nil { // its state may be out of date
				return authz.Caller{}, apierr.Unavailable("cannot verify the token or certificate: %v", err)
			}
			return authz.Caller{}, authz.ErrRevoked
		}
	}
}

// awaitRevocation returns the reason once the caller must be disconnected, or nil when ctx ends.
func (a Authenticator) awaitRevocation(ctx context.Context, mgr *manager.Manager, caller authz.Caller) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for confirmed := time.Now(); ; {
		changed, now := mgr.Changed(), time.Now()
		if a.Manager() == mgr && mgr.Ready() == nil {
			confirmed = now
		}
		if err := caller.CheckCredential(mgr.View(), now); err != nil {
			return err
		}
		if now.Sub(confirmed) > isolationLimit {
			return apierr.Unavailable("cannot verify the token or certificate: this node has had no leader for %s", isolationLimit)
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// Confirmed has the leader check a stored credential before this node serves a request
// itself, because the local state may not have the latest revocation yet. Without a
// leader, only the health of the daemon can be read.
func (a Authenticator) Confirmed(rt route.Route, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if authz.CallerOf(r.Context()).Credential == "" {
			next(w, r)
			return
		}
		ctx := r.Context()
		if rt.Resource == route.System {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, replicationWait)
			defer cancel()
		}
		err := engineproxy.Call(a.Cluster, r.WithContext(ctx), http.MethodGet, WhoamiPath, "", nil, nil)
		if errdefs.IsUnauthorized(err) || err != nil && rt.Resource != route.System {
			httperr.Write(w, err)
			return
		}
		next(w, r)
	}
}

// Whoami responds with the caller's name and rights, without asking the leader.
func (a Authenticator) Whoami(w http.ResponseWriter, r *http.Request) {
	switch caller, mgr := authz.CallerOf(r.Context()), a.Manager(); {
	case caller.Credential == "": // also outside a cluster
		wire.WriteJSON(w, caller.Identity(nil))
	case mgr == nil:
		httperr.Write(w, errNotManager)
	default:
		wire.WriteJSON(w, caller.Identity(mgr.View()))
	}
}
