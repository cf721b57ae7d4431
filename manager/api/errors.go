package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"
)

// Swarm's errors come from two places, and clients match on both: the engine
// says what it found in the request, plain; the manager behind it says what it
// thinks of the spec, behind a gRPC prefix that the engine leaves on.

// invalid returns an error with status 400.
func invalid(format string, args ...any) error {
	return errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf(format, args...))
}

// notFound returns an error with status 404.
func notFound(kind, ref string) error {
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("%s %s not found", kind, ref))
}

// conflict returns an error with status 409.
func conflict(format string, args ...any) error {
	return errdefs.ErrConflict.WithMessage(fmt.Sprintf(format, args...))
}

// unsupported refuses what a later version will do. instead is the way out.
func unsupported(field, instead string) error {
	return errdefs.ErrNotImplemented.WithMessage(fmt.Sprintf("%s: not supported by this version of shoal; %s", field, instead))
}

// failed is an error without a kind: status 500.
func failed(format string, args ...any) error {
	return errdefs.ErrUnknown.WithMessage(fmt.Sprintf(format, args...))
}

// rpcText formats a message with Swarm's gRPC prefix.
func rpcText(code, format string, args []any) string {
	return "rpc error: code = " + code + " desc = " + fmt.Sprintf(format, args...)
}

// rpcInvalid is Swarm's InvalidArgument error: status 400.
func rpcInvalid(format string, args ...any) error {
	return errdefs.ErrInvalidArgument.WithMessage(rpcText("InvalidArgument", format, args))
}

// rpcPrecondition is Swarm's FailedPrecondition error: status 400.
func rpcPrecondition(format string, args ...any) error {
	return errdefs.ErrFailedPrecondition.WithMessage(rpcText("FailedPrecondition", format, args))
}

// rpcUnimplemented is Swarm's Unimplemented error: status 501.
func rpcUnimplemented(format string, args ...any) error {
	return errdefs.ErrNotImplemented.WithMessage(rpcText("Unimplemented", format, args))
}

// rpcExists is Swarm's AlreadyExists error: status 409.
func rpcExists(format string, args ...any) error {
	return errdefs.ErrAlreadyExists.WithMessage(rpcText("AlreadyExists", format, args))
}

// rpcUnknown is what Swarm makes of errors without a kind: status 500. That of
// a stale version is the one that clients retry on.
func rpcUnknown(format string, args ...any) error {
	return errdefs.ErrUnknown.WithMessage(rpcText("Unknown", format, args))
}

// outOfSequence rejects an update that is based on a stale version.
func outOfSequence() error { return rpcUnknown("update out of sequence") }

// status maps kinds of errors as Swarm does. FailedPrecondition and
// OutOfRange are 400 there, everything without a kind 500.
func status(err error) int {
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

// WriteError answers a request with an error, in Docker's form.
func WriteError(w http.ResponseWriter, err error) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Del("Content-Length")
	code := status(err)
	w.WriteHeader(code)
	if code == http.StatusNotModified {
		return // has no body
	}
	_, _ = w.Write(refusal(err)) // the client is gone: nobody is left to tell
}

// refusal is the body of an answer that refuses a request.
func refusal(err error) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(struct { // a string can always be encoded
		Message string `json:"message"`
	}{err.Error()})
	return b.Bytes()
}

// gone reports whether the client went away rather than anything failing.
func gone(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, context.Canceled)
}
