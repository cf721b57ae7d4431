// Package apierr creates the errors that API clients see. Each has an errdefs kind,
// which determines the HTTP status.
package apierr

import (
	"fmt"

	"github.com/containerd/errdefs"
)

// Swarm's errors come from two places, and clients match on both: the engine
// says what it found in the request, plain; the manager behind it says what it
// thinks of the spec, behind a gRPC prefix that the engine leaves on.

// Invalid returns an error with status 400.
func Invalid(format string, args ...any) error {
	return errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf(format, args...))
}

// NotFound returns an error with status 404.
func NotFound(kind, ref string) error {
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("%s %s not found", kind, ref))
}

// Conflict returns an error with status 409.
func Conflict(format string, args ...any) error {
	return errdefs.ErrConflict.WithMessage(fmt.Sprintf(format, args...))
}

// Unsupported refuses what a later version will do. instead is the way out.
func Unsupported(field, instead string) error {
	return errdefs.ErrNotImplemented.WithMessage(fmt.Sprintf("%s: not supported by this version of shoal; %s", field, instead))
}

// Failed is an error without a kind: status 500.
func Failed(format string, args ...any) error {
	return errdefs.ErrUnknown.WithMessage(fmt.Sprintf(format, args...))
}

// RPCText formats a message with Swarm's gRPC prefix.
func RPCText(code, format string, args []any) string {
	return "rpc error: code = " + code + " desc = " + fmt.Sprintf(format, args...)
}

// RPCInvalid is Swarm's InvalidArgument error: status 400.
func RPCInvalid(format string, args ...any) error {
	return errdefs.ErrInvalidArgument.WithMessage(RPCText("InvalidArgument", format, args))
}

// RPCPrecondition is Swarm's FailedPrecondition error: status 400.
func RPCPrecondition(format string, args ...any) error {
	return errdefs.ErrFailedPrecondition.WithMessage(RPCText("FailedPrecondition", format, args))
}

// RPCUnimplemented is Swarm's Unimplemented error: status 501.
func RPCUnimplemented(format string, args ...any) error {
	return errdefs.ErrNotImplemented.WithMessage(RPCText("Unimplemented", format, args))
}

// RPCExists is Swarm's AlreadyExists error: status 409.
func RPCExists(format string, args ...any) error {
	return errdefs.ErrAlreadyExists.WithMessage(RPCText("AlreadyExists", format, args))
}

// RpcUnknown is what Swarm makes of errors without a kind: status 500. That of
// a stale version is the one that clients retry on.
func RpcUnknown(format string, args ...any) error {
	return errdefs.ErrUnknown.WithMessage(RPCText("Unknown", format, args))
}

// OutOfSequence rejects an update that is based on a stale version.
func OutOfSequence() error { return RpcUnknown("%s", StaleVersion) }

// NoCluster reports that the cluster has not been created yet: status 503.
func NoCluster() error {
	return errdefs.ErrUnavailable.WithMessage(`This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.`)
}
