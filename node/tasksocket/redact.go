package tasksocket

import (
	"bytes"
	"encoding/json"
	"io"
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
	return withResponse(next, func(w http.ResponseWriter, body []byte) error {
		var object T
		if err := json.Unmarshal(body, &object); err != nil {
			return err
		}
		wire.WriteJSON(w, sensitive.HideExceptLabels(object))
		return nil
	})
}

// withResponse has write respond in place of next, from the body of its successful response.
func withResponse(next http.Handler, write func(w http.ResponseWriter, body []byte) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &heldResponse{ResponseWriter: w}
		next.ServeHTTP(held, asPlainJSON(r))
		if held.isError {
			return
		}
		if err := write(w, held.body.Bytes()); err != nil {
			httperr.Write(w, apierr.Unavailable("read the response to %s: %v", r.URL.Path, err))
		}
	})
}

// redactedEvents is redacted for the stream of events.
func redactedEvents(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&eventResponse{ResponseWriter: w, write: writeRedacted}, asPlainJSON(r))
	})
}

func writeRedacted(w io.Writer, line []byte) error {
	var event events.Message
	if err := json.Unmarshal(line, &event); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(sensitive.HideExceptLabels(event))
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

// eventResponse passes each event to write as soon as its line is complete.
type eventResponse struct {
	http.ResponseWriter
	write   func(w io.Writer, line []byte) error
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
		if err := e.write(e.ResponseWriter, line); err != nil {
			return 0, err
		}
	}
}

// Unwrap lets the handler flush and set deadlines.
func (e *eventResponse) Unwrap() http.ResponseWriter { return e.ResponseWriter }
