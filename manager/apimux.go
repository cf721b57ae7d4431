package manager

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"time"

	"shoal/api/route"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager/api"
	"shoal/manager/authz"
	"shoal/manager/controller/referent"
	"shoal/manager/plan/rbac"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// apiMux routes the API's calls to their handlers, on the leader.
func (m *Manager) apiMux() http.Handler {
	return markRetry(audited(authz.Bind(route.For(route.Leader), m.apiHandlers())))
}

func (m *Manager) apiHandlers() authz.Handlers {
	handlers := authz.Handlers{
		"GET /shoal/v1/doctor": wire.HandleJSON(m.nodes.doctor),
		"GET " + pathFeatures:  wire.HandleJSON(m.levels.features),
		"POST " + pathFeatures: wire.HandleJSON(m.levels.features),
	}
	maps.Copy(handlers, m.nodes.usageHandlers())
	for _, r := range m.leader.API.Routes() {
		handlers[r.Method+" "+r.Pattern] = r.Handler.ServeHTTP
	}
	return handlers
}

// versioned takes the API version off a forwarded path again.
func versioned(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bare, err := api.Unversioned(r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		next.ServeHTTP(w, bare)
	})
}

type fateKey struct{}

// fate is what became of a request, as far as the store was asked.
type fate struct {
	lost    bool // this manager does not lead, or did not long enough
	changed bool // something was carried out, or may have been
}

// markRetry sets RetryHeader on an answer that came about because this manager
// does not lead, or did not long enough to say what became of a write.
func markRetry(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m := &marker{ResponseWriter: w}
		next.ServeHTTP(m, r.WithContext(context.WithValue(r.Context(), fateKey{}, &m.fate)))
		if !m.begun && r.Context().Err() != nil {
			// This manager stops, or the client has gone. Without this the answer
			// would be a 200 for something that was not done.
			m.fate = fate{lost: true, changed: true}
			httperr.WriteStatus(m, http.StatusServiceUnavailable, r.Context().Err())
		}
	})
}

type marker struct {
	http.ResponseWriter
	fate  fate
	begun bool
}

func (m *marker) Write(p []byte) (int, error) {
	m.begun = true
	return m.ResponseWriter.Write(p)
}

func (m *marker) WriteHeader(status int) {
	m.begun = true
	if m.fate.lost && status == http.StatusServiceUnavailable {
		retry := notDone
		if m.fate.changed {
			retry = "unknown"
		}
		m.Header().Set(RetryHeader, retry)
	}
	m.ResponseWriter.WriteHeader(status)
}

func (m *marker) Unwrap() http.ResponseWriter { return m.ResponseWriter }

// apiStore is the store as the doors see it: it notes who changed what, and why a
// call failed.
type apiStore struct {
	*raftstore.Store
	log *slog.Logger
}

func (s apiStore) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	signed, said := s.signed(ctx, s.RequireSpace(admitted(authz.CallerOf(ctx), plan)))
	err := s.LinearizableUpdate(ctx, referent.Reserving(signed))
	note(ctx, err, err == nil || errors.Is(err, raftstore.ErrOutcomeUnknown))
	if err == nil {
		said()
	}
	return err
}

func (s apiStore) Linearizable(ctx context.Context) (*state.View, error) {
	view, err := s.Store.Linearizable(ctx)
	note(ctx, err, false)
	caller := authz.CallerOf(ctx)
	if err == nil {
		err = caller.CheckCredential(view, time.Now())
	}
	if err != nil {
		return nil, err
	}
	return rbac.View(view, caller.Rights), nil
}

// admitted returns a plan that fails unless the caller may make its changes.
func admitted(caller authz.Caller, plan func(*state.View) ([]state.Change, error)) func(*state.View) ([]state.Change, error) {
	now := time.Now()
	return func(v *state.View) ([]state.Change, error) {
		if err := caller.CheckCredential(v, now); err != nil {
			return nil, err
		}
		changes, err := plan(v)
		if err == nil {
			err = api.Admit(v, caller.Rights, changes)
		}
		if err != nil {
			return nil, err
		}
		return changes, nil
	}
}

func note(ctx context.Context, err error, changed bool) {
	f, ok := ctx.Value(fateKey{}).(*fate)
	if !ok {
		return
	}
	f.changed = f.changed || changed
	f.lost = f.lost || errors.Is(err, raftstore.ErrNotLeader) || errors.Is(err, raftstore.ErrOutcomeUnknown) || errors.Is(err, raftstore.ErrClosed)
}
