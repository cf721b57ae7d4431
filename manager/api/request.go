package api

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http"
	"time"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/httperr"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// maxRequestID is enough for any UUID, and bounds what a key may cost.
const maxRequestID = 64

// outcome is what a write is answered with.
type outcome struct {
	status int
	body   []byte
}

// writePlan decides on a write. It is pure: all it needs to know of the
// request, and the time, was found out before.
type writePlan func(*state.View) ([]state.Change, outcome, error)

// write proposes what plan returns. A repeated request gets the outcome of
// the first; refusals changed nothing and are simply decided again, unless a
// copy of the request may arrive later, when it would not be refused any more.
func (a *API) write(r *http.Request, body []byte, plan writePlan) (outcome, error) {
	key, err := requestKey(r, body)
	if err != nil {
		return outcome{}, err
	}
	repeated := key != "" && r.Header.Get(api.RepeatedHeader) != ""
	var out outcome
	var refused error
	err = a.config.Store.Update(r.Context(), func(v *state.View) ([]state.Change, error) {
		if key != "" {
			if done := v.Request(key); done != nil {
				out, refused = outcome{done.Status, done.Body}, nil
				return nil, nil
			}
		}
		changes, o, err := plan(v)
		if err == nil {
			err = a.checkSnapshots(v, changes)
		}
		err = checkSent(r.Context(), v, err)
		_, later := errors.AsType[notYet](err)
		if refused = err; err != nil && repeated && !later {
			return []state.Change{state.Put(&state.Request{ID: key, Status: httperr.Status(err), Body: httperr.Body(err)})}, nil
		}
		if err != nil {
			return nil, err
		}
		out = o
		if key != "" && len(changes) > 0 { // else it may be decided again
			changes = append(changes, state.Put(&state.Request{ID: key, Status: o.status, Body: o.body}))
		}
		return changes, nil
	})
	if err == nil {
		err = refused
	}
	return out, err
}

// commit is write followed by the response.
func (a *API) commit(w http.ResponseWriter, r *http.Request, body []byte, plan writePlan) error {
	out, err := a.write(r, body, plan)
	if err != nil {
		return err
	}
	writeBody(w, out.status, out.body)
	return nil
}

// notYet is a refusal that is no answer: what is against the write is about to go.
type notYet struct{ error }

func (n notYet) Unwrap() error { return n.error }

// writeOnceFree is write for what has to wait, for a while, until something else has
// gone: leaving says that nothing but that is against the write.
func (a *API) writeOnceFree(w http.ResponseWriter, r *http.Request, body []byte, wait time.Duration,
	plan func(*state.View) (changes []state.Change, o outcome, leaving bool, err error),
) error {
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	for over := false; ; {
		changed, again := a.config.Store.Changed(), false
		out, err := a.write(r, body, func(v *state.View) ([]state.Change, outcome, error) {
			changes, o, leaving, err := plan(v)
			if again = err != nil && leaving && !over; again {
				err = notYet{err}
			}
			return changes, o, err
		})
		if err == nil {
			writeBody(w, out.status, out.body)
			return nil
		}
		if !again {
			return err
		}
		over = backoff.Until(ctx, changed, time.Time{}) != nil
	}
}

// requestKey names a request in the state: its id and what it asks for, so
// that an id which is used again for something else is no repetition.
func requestKey(r *http.Request, body []byte) (string, error) {
	id := r.Header.Get(api.RequestHeader)
	if id == "" {
		return "", nil
	}
	if len(id) > maxRequestID || !validate.Every(id, isRequestIDByte) {
		return "", apierr.Invalid("invalid %s header: at most %d letters, digits, '-', '_' and '.' are allowed", api.RequestHeader, maxRequestID)
	}
	sum := sha256.New()
	for _, part := range []string{r.Method, r.URL.Path, r.URL.RawQuery, string(body)} {
		sum.Write([]byte(part))
		sum.Write([]byte{0})
	}
	return id + "." + base64.RawURLEncoding.EncodeToString(sum.Sum(nil)[:12]), nil
}

func isRequestIDByte(c byte) bool {
	return validate.IsAlphanumeric(c) || c == '-' || c == '_' || c == '.'
}
