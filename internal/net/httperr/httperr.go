// Package httperr converts between errdefs errors and HTTP responses in Docker's format.
package httperr

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"

	"shoal/internal/apierr"

	"github.com/containerd/errdefs"
)

// Response is the body of an error response.
type Response struct {
	Message string `json:"message"`
	// Causes are the lines of Message, if a stack or release was refused.
	Causes []apierr.Cause `json:"causes,omitempty"`
}

// Status maps kinds of errors as Swarm does. FailedPrecondition and
// OutOfRange are 400 there, everything without a kind 500.
func Status(err error) int {
	switch {
	case errdefs.IsInvalidArgument(err), errdefs.IsFailedPrecondition(err), errdefs.IsOutOfRange(err):
		return http.StatusBadRequest
	case errdefs.IsNotFound(err):
		return http.StatusNotFound
	case errdefs.IsAlreadyExists(err), errdefs.IsConflict(err):
		return http.StatusConflict
	case errdefs.IsUnauthorized(err):
		return http.StatusUnauthorized
	case errdefs.IsPermissionDenied(err):
		return http.StatusForbidden
	case errdefs.IsNotModified(err):
		return http.StatusNotModified
	case errdefs.IsNotImplemented(err):
		return http.StatusNotImplemented
	case errdefs.IsUnavailable(err):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// Write responds with err and the status of its kind.
func Write(w http.ResponseWriter, err error) { WriteStatus(w, Status(err), err) }

// WriteStatus responds with err and the given status.
func WriteStatus(w http.ResponseWriter, status int, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Del("Content-Length")
	w.WriteHeader(status)
	if status != http.StatusNotModified { // has no body
		_, _ = w.Write(Body(err)) // fails only if the client has disconnected
	}
}

// Body encodes err as a Response.
func Body(err error) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(Response{err.Error(), apierr.Causes(err)}) // strings can always be encoded
	return b.Bytes()
}

// Parse converts an error response, in JSON or plain text, back to an error.
func Parse(status int, body []byte) error {
	var text Response
	if json.Unmarshal(body, &text) != nil || text.Message == "" {
		text.Message = cmp.Or(string(bytes.TrimSpace(body)), http.StatusText(status))
	}
	return apierr.Reword(kindOf(status), text.Message, text.Causes...)
}

func kindOf(status int) error {
	switch status {
	case http.StatusBadRequest:
		return errdefs.ErrInvalidArgument
	case http.StatusUnauthorized:
		return errdefs.ErrUnauthenticated
	case http.StatusForbidden:
		return errdefs.ErrPermissionDenied
	case http.StatusNotFound:
		return errdefs.ErrNotFound
	case http.StatusConflict:
		return errdefs.ErrConflict
	case http.StatusNotImplemented:
		return errdefs.ErrNotImplemented
	case http.StatusServiceUnavailable:
		return errdefs.ErrUnavailable
	}
	return errdefs.ErrUnknown
}
