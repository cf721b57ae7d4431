package tasksocket

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/docker/docker/api/types/events"

	"shoal/core/sensitive"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
)

// redacted removes the sensitive values from the responses of next, which have the type T. It works on
// responses, because they also come from engines and from leaders of an earlier version.
func redacted[T any](next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &heldResponse{ResponseWriter: w}
		next.ServeHTTP(held, asPlainJSON(r))
		if held.isError {
			return
		}
		var object T
		if err := json.Unmarshal(held.body.Bytes(), &object); err != nil {
			httperr.Write(w, apierr.Unavailable("read the response to %s: %v", r.URL.Path, err))
			return
		}
		wire.WriteJSON(w, sensitive.HideExceptLabels(object))
	})
}

// redactedEvents is redacted for the stream of events.
func redactedEvents(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&eventResponse{ResponseWriter: w}, asPlainJSON(r))
	})
}

func asPlainJSON(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	r.Header.Del("Accept")
	r.Header.Del("Accept-Encoding")
	return r
}

// heldResponse keeps the body of a successful response, and passes an error on.
type heldResponse struct {
	http.ResponseWriter
	body    bytes.Buffer
	isError bool
}

func (h *heldResponse) WriteHeader(status int) {
	if status <= http.StatusOK {
		h.Header().Del("Content-Length")
		return
	}
	h.isError = true
	h.ResponseWriter.WriteHeader(status)
}

func (h *heldResponse) Write(p []byte) (int, error) {
	if h.isError {
		return h.ResponseWriter.Write(p)
	}
	h.Header().Del("Content-Length")
	return h.body.Write(p)
}

// eventResponse redacts each event as soon as its line is complete.
type eventResponse struct {
	http.ResponseWriter
	partial []byte
	isError bool
}

func (e *eventResponse) WriteHeader(status int) {
	e.isError = status > http.StatusOK
	e.Header().Del("Content-Length")
	e.ResponseWriter.WriteHeader(status)
}

func (e *eventResponse) Write(p []byte) (int, error) {
	if e.isError {
		return e.ResponseWriter.Write(p)
	}
	e.partial = append(e.partial, p...)
	for {
		line, rest, isComplete := bytes.Cut(e.partial, []byte("\n"))
		if !isComplete {
			return len(p), nil
		}
		e.partial = rest
		var event events.Message
		if err := json.Unmarshal(line, &event); err != nil {
			return 0, err
		}
		if err := json.NewEncoder(e.ResponseWriter).Encode(sensitive.HideExceptLabels(event)); err != nil {
			return 0, err
		}
	}
}

// Unwrap lets the handler flush and set deadlines.
func (e *eventResponse) Unwrap() http.ResponseWriter { return e.ResponseWriter }
