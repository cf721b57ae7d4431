package dashboard

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
)

const (
	sessionLifetime    = 12 * time.Hour
	maxSessions        = 1000
	maxSessionsPerUser = 20
	maxRequests        = 64 // concurrent ones of a session, including streams
	// verifyInterval limits routine checks of a session's credential. The API checks it
	// on every call anyway.
	verifyInterval = time.Second
	verifyTimeout  = 2 * time.Second
)

// session is one logged-in browser. The user's token exists only inside client.
type session struct {
	id, csrf, name string
	client         *client.Client
	started        time.Time
	alive          context.Context //nolint:containedctx // the session's lifetime
	end            context.CancelFunc

	mu         sync.Mutex
	identity   access.Identity
	verifiedAt time.Time
	requests   int
	running    sync.WaitGroup
}

func (s *session) currentIdentity() access.Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.identity
}

// verify refreshes the identity, and ends the session if its credential is no longer
// valid. Other errors keep it, so that users can watch an outage.
func (s *session) verify(ctx context.Context, login Login) bool {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	identity, err := login.identify(ctx, s.client)
	if errdefs.IsUnauthorized(err) {
		s.end()
		return false
	}
	if err == nil && ctx.Err() == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.identity = identity
	}
	return true
}

func (s *session) verificationDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.verifiedAt) < verifyInterval {
		return false
	}
	s.verifiedAt = time.Now()
	return true
}

// beginRequest returns a context that also ends with the session. It fails if the
// session has ended or has too many requests.
func (s *session) beginRequest(ctx context.Context) (_ context.Context, done func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requests >= maxRequests || s.alive.Err() != nil {
		return nil, nil, false
	}
	s.requests++
	s.running.Add(1)
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.alive, cancel)
	return ctx, func() {
		stop()
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests--
		s.running.Done()
	}, true
}

// wait returns when the session and all its requests have ended.
func (s *session) wait() {
	<-s.alive.Done()
	s.mu.Lock()
	busy := s.requests > 0
	s.mu.Unlock()
	if busy {
		s.running.Wait()
	}
}

// sessions holds the sessions in memory. Keys are hashes, so that the time of a lookup
// reveals nothing about an ID.
type sessions struct {
	mu      sync.Mutex
	byID    map[[sha256.Size]byte]*session
	closed  bool
	running sync.WaitGroup
}

func newSessions() *sessions { return &sessions{byID: map[[sha256.Size]byte]*session{}} }

// start creates a session, which calls release when it has ended.
func (all *sessions) start(api *client.Client, release func(), identity access.Identity) (*session, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed {
		release()
		return nil, errors.New("the dashboard is shutting down")
	}
	all.evictLocked(identity.Name)
	now := time.Now()
	expires := now.Add(sessionLifetime)
	if !identity.ExpiresAt.IsZero() && identity.ExpiresAt.Before(expires) {
		expires = identity.ExpiresAt
	}
	s := &session{id: rand.Text(), csrf: rand.Text(), name: identity.Name, client: api, started: now, identity: identity, verifiedAt: now}
	s.alive, s.end = context.WithDeadline(context.Background(), expires)
	key := sha256.Sum256([]byte(s.id))
	all.byID[key] = s
	all.running.Go(func() {
		s.wait()
		release()
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.byID, key)
	})
	return s, nil
}

// evictLocked makes room for a session of a user by ending the oldest one. A user at the
// limit loses one of their own, so that repeated logins cannot log others out.
func (all *sessions) evictLocked(name string) {
	var live, own []*session
	for _, s := range all.byID {
		if s.alive.Err() != nil {
			continue
		}
		if live = append(live, s); s.name == name {
			own = append(own, s)
		}
	}
	byAge := func(a, b *session) int { return a.started.Compare(b.started) }
	switch {
	case len(own) >= maxSessionsPerUser:
		slices.MinFunc(own, byAge).end()
	case len(live) >= maxSessions:
		slices.MinFunc(live, byAge).end()
	}
}

// find returns a session that has not ended, or nil.
func (all *sessions) find(id string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byID[sha256.Sum256([]byte(id))]; s != nil && s.alive.Err() == nil {
		return s
	}
	return nil
}

// close ends all sessions and waits for their requests.
func (all *sessions) close() {
	all.mu.Lock()
	all.closed = true
	for _, s := range all.byID {
		s.end()
	}
	all.mu.Unlock()
	all.running.Wait()
}
